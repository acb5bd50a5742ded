import json
import time
import urllib.request
from collections import Counter
from pathlib import Path

import pytest


def get(path):
    return json.load(urllib.request.urlopen(f"http://api:8080/{path}", timeout=5))


@pytest.fixture(scope="module")
def charges():
    while get("backlog"):
        time.sleep(0.5)
    return Counter(get("charges"))


def test_no_order_is_charged_twice(charges):
    twice = [order for order, count in charges.items() if count > 1]
    assert not twice, "a customer paid twice"


def test_every_accepted_order_is_charged(charges):
    unpaid = set(Path("accepted.txt").read_text().split()) - set(charges)
    assert not unpaid, "an accepted order was never charged"
