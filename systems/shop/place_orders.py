"""Places a few orders, and notes those that the shop has accepted."""

import urllib.request
import uuid

for _ in range(20):
    order = uuid.uuid4().hex[:12]
    urllib.request.urlopen(f"http://api:8080/orders/{order}", b"", timeout=3).close()
    with open("accepted.txt", "a") as accepted:
        print(order, file=accepted)
