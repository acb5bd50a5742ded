import os
import uuid
from urllib.request import Request, urlopen


def test_a_written_value_is_returned():
    url = f"{os.environ['URL']}/kv/{uuid.uuid4().hex}"
    urlopen(Request(url, b"blue", method="PUT"), timeout=2).close()
    assert urlopen(url, timeout=2).read() == b"blue"
