"""Opens a run's page in Chromium, and uses it as a reader would. Called by .ci/page."""

import itertools
import pathlib
import re
import shutil
import sys

from axe_playwright_python.sync_playwright import Axe
from playwright.sync_api import expect, sync_playwright

PAGE, TRACED, LOGS = (pathlib.Path(path).resolve() for path in sys.argv[1:])
expect.set_options(timeout=30_000)


def opened(browser, file=PAGE, **options):
    """The page, and the list that gets whatever goes wrong in it, or leaves it."""
    page = browser.new_context(viewport={"width": 1280, "height": 900}, **options).new_page()
    wrong = []
    page.on("console", lambda message: wrong.append(message.text))
    page.on("pageerror", lambda error: wrong.append(str(error)))
    page.on("request", lambda request: wrong.append(request.url) if request.url != file.as_uri() else None)
    page.goto(file.as_uri())
    return page, wrong


def entries(table):
    """The term at each index, for each node in a figure of logs."""
    headings, *rows = table.evaluate("table => [...table.rows].map(row => [...row.cells].map(cell => cell.textContent))")
    ranges = [heading.split("-") for heading in headings[1:-1]]
    indexes = [range(int(ends[0]), int(ends[-1]) + 1) for ends in ranges]
    return {row[0]: {index: term for span, term in zip(indexes, row[1:-1]) for index in span if term} for row in rows}


with sync_playwright() as playwright:
    # Shared memory may be small, and the machine slow.
    browser = playwright.chromium.launch(executable_path=shutil.which("chromium"), args=["--disable-dev-shm-usage"])

    page, wrong = opened(browser)
    rows, count = page.locator("#ops tr"), page.locator("#count")
    expect(rows.first).to_be_visible()
    # The page opens at the violation, with the chart on the first screen.
    assert float(page.locator("#clock").text_content().split()[0]) > 0, "the clock stands at the violation"
    expect(page.locator("#chart")).to_be_in_viewport()
    opening = count.text_content()
    page.get_by_role("button", name="Whole run").click()
    expect(count).not_to_have_text(opening)
    whole = count.text_content()
    canvas = lambda: page.locator("#chart").evaluate("canvas => canvas.toDataURL()")
    first = canvas()

    page.locator(".jump").first.click()
    expect(count).not_to_have_text(whole)
    jumped = canvas()
    assert jumped != first, "nothing moved"
    assert float(page.locator("#clock").text_content().split()[0]) > 0, "the clock stands at the violation"

    page.get_by_role("button", name="Whole run").click()
    expect(count).to_have_text(whole)
    page.get_by_role("button", name="Zoom in").click()
    expect(count).not_to_have_text(whole)
    page.get_by_role("button", name="Whole run").click()

    page.locator("#filter").fill("c1 get")
    expect(count).not_to_have_text(whole)
    cells = rows.evaluate_all("rows => rows.map(row => [...row.cells].map(cell => cell.textContent))")
    assert cells and all(cell[2] == "c1" and "get" in cell[3] + cell[5] for cell in cells), cells
    rows.first.get_by_role("button").click()
    expect(page.locator("#chosen")).to_contain_text("c1 sent to n")

    page.locator("#slider").fill("1000")
    expect(page.locator("#states")).to_contain_text("n1 ")
    assert wrong == [], wrong

    # The logs come first. After each write, the script draws the same entries as the step's own figure.
    page, wrong = opened(browser, LOGS)
    steps = page.locator("figure:has(.moment)")
    expect(steps.first).to_be_in_viewport()
    expect(page.locator(".guilty")).to_have_count(1)
    # Other steps may be followed by an append at the same instant.
    writes = steps.filter(has_text=re.compile("appends|overwrites"))
    assert writes.count() >= 3, writes.count()
    for step in writes.all():
        moment = step.locator(".moment")
        moment.click()
        page.mouse.move(0, 0)
        expect(page.locator("#clock")).to_have_text(f"{int(moment.get_attribute('data-at')) / 1e6:.3f} s")
        assert entries(page.locator("#replicas table")) == entries(step.locator("table")), moment.text_content()

    caption = page.locator("#replicas figcaption")
    page.locator("#slider").fill("0")
    for _ in range(2):
        page.get_by_role("button", name="Next election").click()
    expect(page.locator("#replicas-note")).to_contain_text("After 2 of")
    expect(caption).to_contain_text("is elected leader of term 3")
    page.get_by_role("button", name="Previous election").click()
    expect(caption).to_contain_text("is elected leader of term 2")
    page.locator("#chart").hover(position={"x": 900, "y": 50})
    expect(caption).not_to_contain_text("elected")
    page.mouse.move(0, 0)
    expect(caption).to_contain_text("is elected leader of term 2")

    height = lambda: page.locator("#chart").bounding_box()["height"]
    folded = height()
    page.get_by_label("A lane for every client").check()
    page.evaluate("new Promise(requestAnimationFrame)")
    assert height() > folded + 300, (folded, height())
    assert wrong == [], wrong

    for scheme, file in itertools.product(["light", "dark"], [PAGE, LOGS]):
        # Axe is a script of its own, which the page would not let in.
        page, wrong = opened(browser, file, color_scheme=scheme, bypass_csp=True)
        expect(page.locator("#ops tr").first).to_be_visible()
        found = Axe().run(page)
        assert found.violations_count == 0, found.generate_report()
        assert wrong == [], wrong

    # Messages are drawn: zoomed in to the part that was listened to, where they are few enough.
    page, wrong = opened(browser, TRACED)
    expect(page.locator("#ops tr").first).to_be_visible()
    page.locator("#filter").fill("raft/append")
    expect(page.locator("#told")).to_contain_text("Raft/Append")
    assert wrong == [], wrong

    page, _ = opened(browser, java_script_enabled=False)
    expect(page.get_by_role("img", name="stale-read, seed 0")).to_be_visible()
    opens = browser.new_page()
    opens.goto(PAGE.as_uri())
    took = opens.evaluate("performance.timing.loadEventEnd - performance.timing.navigationStart")
    print(f"{PAGE.stat().st_size // 1000} kB, open after {took} ms, {whole}")
    browser.close()
