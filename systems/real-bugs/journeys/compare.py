"""Compares the results of builds with those of the first."""

import statistics
from collections import defaultdict

from journeys.results import PARTS, STEPS, Build, Result, Step

TITLES = ("First verdict", "First bug", "Cause", "`keep`", "FIXED")
Builds = dict[str, Build]


def journeys(builds: Builds, rows: list[str]) -> list[tuple[str, str, Result, Result | None]]:
    """Returns the row, build and result of each journey, and the first build's result if that is another one."""
    first = next(iter(builds.values()))
    return [
        (row, name, build.rows[row], None if build is first else first.rows.get(row))
        for row in rows
        for name, build in builds.items()
        if row in build.rows
    ]


def table(header: list[str], rows: list[list[str]]) -> str:
    widths = [max(map(len, column)) for column in zip(header, *rows)]
    lines = [header, ["-" * width for width in widths], *rows]
    return "\n".join(f"| {' | '.join(map(str.ljust, line, widths))} |" for line in lines)


def cell(step: Step, baseline: Step | None) -> str:
    if not step.is_reached:
        return {"skipped": "-", "capped": f"> {step.cpu_s:.1f}"}.get(step.status, f"{step.status} at {step.cpu_s:.1f}")
    if not baseline or not baseline.cpu_s or baseline.status not in ("reached", "capped"):
        return f"{step.cpu_s:.1f}"
    return f"{step.cpu_s:.1f} ({'' if baseline.is_reached else '< '}{step.cpu_s / baseline.cpu_s:.2f}x)"


def remarks(result: Result, baseline: Result | None) -> list[str]:
    missed = defaultdict(list)
    for name, step in result.steps.items():
        if not step.is_reached:
            missed[step.note].append(name)
    lines = [f"did not reach {', '.join(names)}: {reason}" for reason, names in missed.items()]
    if not baseline:
        return lines
    different = [key for key in ("inputs", "processor") if getattr(result, key) != getattr(baseline, key)]
    capped = [it for it in STEPS if "capped" in (result.steps[it].status, baseline.steps[it].status)]
    if any(result.caps[it] != baseline.caps[it] for it in capped):
        different.append("caps")
    if different:
        lines.append(f"differs from the first build in its {' and '.join(different)}")
    return lines


def report(builds: Builds, rows: list[str]) -> str:
    """Returns the tables and notes as Markdown."""
    times, parts, notes, ratios = [], [], [], defaultdict(list)
    for row, name, result, baseline in journeys(builds, rows):
        times.append([row, name, *(cell(result.steps[it], baseline.steps[it] if baseline else None) for it in STEPS)])
        costs = [sum(result.parts.values()), *(result.parts[it] for it in PARTS)]
        parts.append([row, name, str(result.runs), *(f"{it:.1f}" for it in costs)])
        notes += [f"* {row}, {name}: {it}" for it in remarks(result, baseline)]
        if baseline and baseline.steps["fixed"].is_reached and result.steps["fixed"].is_reached:
            ratios[name].append(result.steps["fixed"].cpu_s / baseline.steps["fixed"].cpu_s)
    for name, build in builds.items():
        if missing := [row for row in rows if row not in build.rows]:
            notes.append(f"* {name}: no result for {', '.join(missing)}")
        if ratios[name]:
            notes.append(f"* {name}: median to FIXED {statistics.median(ratios[name]):.2f}x (rows in which both reach it: {len(ratios[name])})")
    sections = [
        "CPU-seconds from `init` to each step:",
        table(["Row", "Build", *TITLES], times),
        "How the CPU-seconds divide:",
        table(["Row", "Build", "Runs", "Total", *map(str.capitalize, PARTS)], parts),
        "\n".join(notes),
    ]
    return "\n\n".join(sections).rstrip()


def errors(builds: Builds, rows: list[str]) -> list[str]:
    return [
        f"{row}, {name}: {step.note}"
        for row, name, result, _ in journeys(builds, rows)
        for step in result.steps.values()
        if step.status == "error"
    ]


def regressions(builds: Builds, rows: list[str]) -> list[str]:
    """Describes each step that only the first build reaches, and each row that cannot be compared."""
    first = next(iter(builds))
    found = [f"{row}: {name} has no result" for row in rows for name, build in builds.items() if row not in build.rows]
    for row, name, result, baseline in journeys(builds, rows):
        if baseline:
            if not any(step.is_reached for it in (baseline, result) for step in it.steps.values()):
                found.append(f"{row}: neither {first} nor {name} reaches any step")
            lost = [it for it in STEPS if baseline.steps[it].is_reached and not result.steps[it].is_reached]
            found += [f"{row}: {first} reaches `{it}`, but {name} does not: {result.steps[it].note}" for it in lost]
    return found
