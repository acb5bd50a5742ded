"use strict";
// Draws the run in the element `data`. Text is always inserted as text, never as markup.
(() => {
  const $ = (id) => document.getElementById(id);
  const {
    last,
    nodes,
    ops: rows,
    faults,
    impacts,
    windows,
    owners,
    told: eventLog,
    broken: violations,
    events,
    messages: messageRows,
    names,
    replicas,
    bystanders,
  } = JSON.parse($("data").textContent);
  const nameOf = (host) => (Object.hasOwn(names, host) ? names[host] : host);
  const messages = messageRows.map(([from, to, at, arrived, cause, what]) => ({
    from,
    to,
    at,
    arrived,
    cause,
    what,
  }));
  const allEvents = [
    ...eventLog,
    ...messages.map(({ from, at, what }) => [at, from[0] === "n" ? +from.slice(1) : 0, what]),
  ].sort(([a], [b]) => a - b);
  const ops = rows.map(([client, request, from, duration, outcome, response, node]) => ({
    client,
    request,
    from,
    to: from + duration,
    outcome,
    response,
    node,
  }));
  const canvas = $("chart"),
    ctx = canvas.getContext("2d");
  const OUTCOMES = ["ok", "failed", "unknown"],
    STATES = { L: "leader", C: "candidate", "·": "running", x: "down" };
  const LEGEND = {
    leader: "leader",
    candidate: "candidate",
    running: "running",
    down: "down",
    paused: "paused",
    partitioned: "partitioned",
    fault: "other fault",
    ok: "ok",
    failed: "failed",
    unknown: "unknown",
    owned: "owned",
    event: "event",
    violation: "violation",
  };
  const HEIGHTS = {
    leader: 14,
    candidate: 8,
    running: 4,
    ok: 10,
    failed: 5,
    unknown: 13,
    owned: 14,
    fault: 10,
    event: 12,
    violation: 14,
  };
  // These states cover a whole lane, each with its own pattern, so that colour is not the
  // only cue.
  const COVERS = ["partitioned", "paused", "down"];
  // A node's lane has its state in the upper part, and a strip for other faults below.
  const LANE = 18,
    STATE = 30,
    STRIP = 16,
    AXIS = 18,
    TOP = document.querySelector(".moment") ? 34 : 22,
    OPS_MAX = 200,
    ARROWS_MAX = 200;
  const witnessOps = new Set(
    violations.flatMap(([, opIndexes]) => opIndexes.map((opIndex) => ops[opIndex])),
  );
  const view = { from: 0, to: last, at: 0, chosen: null, causes: new Set(), query: "" };
  // The time under the pointer, while that is over the timeline.
  let pointed = null;
  const moments = [...document.querySelectorAll(".moment")];

  const clients = new Map();
  for (const op of ops) {
    if (!clients.has(op.client)) clients.set(op.client, []);
    clients.get(op.client).push(op);
  }
  // Packs non-overlapping spans with the same name into shared lanes. Spans that would need more
  // than `most` lanes for their name are dropped.
  const packLanes = (spans, laneOf, kind, most) => {
    const shared = [];
    for (const span of spans) {
      const name = laneOf(span),
        same = shared.filter((lane) => lane.name === name);
      const free = same.find((lane) => lane[kind].at(-1)[3] <= span[2]);
      if (free) free[kind].push(span);
      else if (same.length < most) shared.push({ name, [kind]: [span] });
    }
    return shared;
  };
  const allLanes = [
    ...Object.entries(nodes).map(([id, changes]) => ({
      name: "n" + id.replace(/^n/, ""),
      changes,
    })),
    ...[...clients]
      .sort(([a], [b]) => a - b)
      .map(([id, clientOps]) => ({
        name: "c" + id,
        clientOps,
        isBystander: bystanders.includes(id),
      })),
    ...(bystanders.length
      ? [
          {
            name: `${bystanders.length} uninvolved clients`,
            clientOps: bystanders.flatMap((id) => clients.get(id)),
            isShared: true,
          },
        ]
      : []),
    ...packLanes(
      owners.sort((a, b) => a[2] - b[2]),
      ([what]) => what,
      "owned",
      8,
    ).sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true })),
    ...packLanes(faults, ([id]) => id.replace(/-\d+$/, ""), "faultSpans", Infinity),
    // Only the first acknowledged write is recorded as an event.
    ...Object.entries(events).map(([name, occurrences]) => ({
      name: name === "write-acknowledged" ? "first acknowledged write" : name,
      occurrences,
    })),
  ];
  for (const lane of allLanes) {
    lane.impacts =
      lane.changes || lane.clientOps ? impacts.filter(([target]) => target === lane.name) : [];
    const hasStrip = lane.changes && lane.impacts.some(([, kind]) => !COVERS.includes(kind));
    lane.main = lane.changes ? STATE : LANE;
    lane.height = lane.main + (hasStrip ? STRIP : 0);
  }
  let lanes = allLanes,
    bottom = TOP;
  // Returns whether a lane has nothing in view. A node's lane is never empty unless it has a role.
  const isEmpty = (lane) => {
    const isInView = (from, to) => from <= view.to && to >= view.from,
      { name, changes, clientOps = [], owned = [], faultSpans = [], occurrences = [] } = lane;
    const isActiveNode = () =>
      !names[name] ||
      changes.findLast(([t]) => t <= view.from)?.[1] !== "·" ||
      changes.some(([t]) => t > view.from && t <= view.to) ||
      messages.some((m) => (m.from === name || m.to === name) && isInView(m.at, m.at));
    return !(
      (changes && isActiveNode()) ||
      clientOps.some((op) => isInView(op.from, op.to)) ||
      [...owned, ...faultSpans].some(([, , from, to]) => isInView(from, to)) ||
      lane.impacts.some(([, , , , from, to]) => isInView(from, to)) ||
      occurrences.some(([t]) => isInView(t, t))
    );
  };
  const layOut = () => {
    const isUnfolded = $("unfold")?.checked,
      offered = allLanes.filter((lane) => !(isUnfolded ? lane.isShared : lane.isBystander));
    const folded = offered.filter(isEmpty);
    lanes = offered.filter((lane) => !folded.includes(lane));
    bottom = TOP;
    for (const [index, lane] of lanes.entries()) {
      Object.assign(lane, { shaded: index % 2 === 1, top: bottom });
      bottom += lane.height;
    }
    const list = [...new Set(folded.map((lane) => nameOf(lane.name)))].join(", ");
    $("folded").textContent = list && `Lanes with nothing in view: ${list}.`;
  };

  const seconds = (t) => (t / 1e6).toFixed(view.to - view.from < 2e5 ? 6 : 3) + " s";
  const formatDuration = (from, to) =>
    to - from < 1e6
      ? ((to - from) / 1e3).toFixed(1) + " ms"
      : ((to - from) / 1e6).toFixed(2) + " s";
  const nodeName = (op) => (op.node ? nameOf("n" + op.node) : "?");
  const response = (op) =>
    (op.outcome ? LEGEND[OUTCOMES[op.outcome]] + (op.response && ": ") : "") + op.response;
  const searchText = (op) =>
    ["c" + op.client, op.request, nodeName(op), response(op)].join(" ").toLowerCase();
  // A word such as `c1` or `n2` matches only that client or node, not keys or values.
  const has = (op, word) =>
    /^c\d+$/.test(word)
      ? word === "c" + op.client
      : /^n\d+$/.test(word)
        ? word === "n" + op.node
        : searchText(op).includes(word);
  const matches = (op) => !view.query || view.query.split(/\s+/).every((word) => has(op, word));

  let colours = {},
    fills = {};
  const loadColours = () => {
    const style = getComputedStyle(document.documentElement);
    colours = Object.fromEntries(
      [...Object.keys(LEGEND), "page", "text", "soft", "line", "band"].map((name) => [
        name,
        style.getPropertyValue("--" + name),
      ]),
    );
    const pattern = (colour, path) => {
      const tile = Object.assign(document.createElement("canvas"), { width: 10, height: 10 }),
        tileCtx = tile.getContext("2d");
      Object.assign(tileCtx, {
        fillStyle: colour,
        strokeStyle: colour,
        lineWidth: 2,
        globalAlpha: 0.15,
      });
      tileCtx.fillRect(0, 0, 10, 10);
      tileCtx.globalAlpha = 0.8;
      tileCtx.stroke(new Path2D(path));
      return ctx.createPattern(tile, "repeat");
    };
    fills = {
      ...colours,
      paused: pattern(colours.paused, "M2 0V10M7 0V10"),
      partitioned: pattern(colours.partitioned, "M0 10L10 0M-5 5L5-5M5 15L15 5"),
    };
  };

  const labelWidth = () => Math.min(170, canvas.clientWidth / 4);
  const x = (t) =>
    labelWidth() +
    ((t - view.from) / (view.to - view.from)) * (canvas.clientWidth - labelWidth() - 4);
  const timeAt = (px) =>
    view.from +
    ((px - labelWidth()) / (canvas.clientWidth - labelWidth() - 4)) * (view.to - view.from);

  // Returns the visible part of a span as [left, width] in pixels, or null.
  const visible = (from, to) => {
    const left = Math.max(x(from), labelWidth()),
      right = Math.min(x(to), canvas.clientWidth);
    return right < left ? null : [left, Math.max(right - left, 1.5)];
  };

  const mark = (lane, what, from, to) => {
    const span = visible(from, to),
      height = COVERS.includes(what) ? lane.main - 2 : HEIGHTS[what];
    if (!span) return;
    ctx.fillStyle = fills[what];
    ctx.fillRect(span[0], lane.top + (lane.main - height) / 2, span[1], height);
  };

  // Writes text on its own background, shortened to fit `space`. Returns the width that it used.
  const label = (text, left, middle, space, colour, background) => {
    let shown = text;
    for (
      let length = Math.min(text.length, space / 4);
      ctx.measureText(shown).width + 6 > space;
      length -= 2
    ) {
      if (length < 6) return 0;
      shown = text.slice(0, length) + "…";
    }
    const width = ctx.measureText(shown).width + 6;
    ctx.fillStyle = background;
    ctx.fillRect(left, middle - 7, width, 14);
    ctx.fillStyle = colour;
    ctx.fillText(shown, left + 3, middle + 4);
    return width;
  };

  const line = (t, colour, width, lane) => {
    if (t < view.from || t > view.to) return;
    ctx.fillStyle = colour;
    if (lane === undefined) ctx.fillRect(x(t) - width / 2, AXIS, width, bottom - AXIS);
    else ctx.fillRect(x(t) - width / 2, lane.top + 3, width, lane.main - 6);
  };

  const drawAxis = () => {
    const rough = (view.to - view.from) / Math.max(canvas.clientWidth / 130, 1),
      power = 10 ** Math.floor(Math.log10(rough));
    const step = Math.max(
      [1, 2, 5, 10].map((n) => n * power).find((n) => n >= rough),
      1,
    );
    for (let t = Math.ceil(view.from / step) * step; t <= view.to; t += step) {
      ctx.fillStyle = colours.line;
      ctx.fillRect(x(t), AXIS, 1, bottom - AXIS);
      ctx.fillStyle = colours.soft;
      if (x(t) < canvas.clientWidth - 50) ctx.fillText(+(t / 1e6).toFixed(6) + " s", x(t) + 3, 12);
    }
  };

  // Draws a node's states, and the faults that hit a node or a client.
  const drawStates = (lane) => {
    const states = (lane.changes || []).map(([t, state, term], i) => [
      STATES[state],
      term,
      t,
      lane.changes[i + 1]?.[0] ?? last,
    ]);
    const covers = lane.impacts.filter(([, kind]) => COVERS.includes(kind)),
      labels = [];
    const cover = (kind, text, from, to) => {
      mark(lane, kind, from, to);
      labels.push([kind, text, from, to]);
    };
    for (const [, kind, , text, from, to] of covers)
      if (kind === "partitioned") cover(kind, "partitioned: " + text, from, to);
    for (const [state, term, from, to] of states.filter(([state]) => state !== "down")) {
      mark(lane, state, from, to);
      if (state === "leader") labels.unshift([state, "leader, term " + term, from, to]);
    }
    for (const [, kind, , , from, to] of covers)
      if (kind === "paused" || (kind === "down" && !lane.changes)) cover(kind, kind, from, to);
    for (const [, , from, to] of states.filter(([state]) => state === "down")) {
      const cause = covers.findLast(
        ([, kind, , , since, until]) => kind === "down" && since <= from && from < until,
      );
      cover("down", cause ? "down: " + cause[3] : "down", from, to);
    }
    // Labels go from left to right, each after the previous one.
    let free = 0;
    for (const [kind, text, from, to] of labels.sort(
      (a, b) => Math.max(a[2], view.from) - Math.max(b[2], view.from),
    )) {
      const span = visible(from, to),
        left = span && Math.max(span[0] + 2, free);
      if (!span) continue;
      const space = span[0] + span[1] - left,
        middle = lane.top + lane.main / 2;
      const used = label(
        text,
        left,
        middle,
        space,
        kind === "leader" ? "#000" : colours.page,
        colours[kind],
      );
      if (used) free = left + used + 8;
    }
    const others = lane.changes
      ? lane.impacts.filter(([, kind, , , from, to]) => !COVERS.includes(kind) && visible(from, to))
      : [];
    ctx.fillStyle = colours.fault;
    for (const [, , , , from, to] of others) {
      const [left, width] = visible(from, to);
      ctx.fillRect(left, lane.top + STATE + STRIP - 4, width, 3);
      ctx.fillRect(left, lane.top + STATE, 2, STRIP - 1);
    }
    for (const [i, [, , , text, from, to]] of others.entries()) {
      const [left, width] = visible(from, to),
        next = others[i + 1] ? visible(others[i + 1][4], others[i + 1][5])[0] : canvas.clientWidth;
      const space = Math.min(next - left, Math.max(width, 160)) - 3;
      label(
        text.replace(nameOf(lane.name) + ": ", ""),
        left + 3,
        lane.top + STATE + 5,
        space,
        colours.text,
        "transparent",
      );
    }
  };

  const drawLane = (lane) => {
    const { name, clientOps, owned, faultSpans, occurrences } = lane,
      middle = lane.top + lane.main / 2;
    ctx.fillStyle = colours.text;
    const isNamed = lane.changes && names[name];
    ctx.fillText(isNamed ? `${names[name]} (${name})` : name, 2, middle + 4, labelWidth() - 8);
    drawStates(lane);
    for (const [, text, from, to] of faultSpans || []) {
      const span = visible(from, to);
      mark(lane, "fault", from, to);
      if (span) label(text, span[0] + 2, middle, span[1] - 4, "#000", colours.fault);
    }
    for (const [, owner, from, to] of owned || []) {
      const span = visible(from, to);
      mark(lane, "owned", from, to);
      // This separates consecutive owners.
      line(from, colours.text, 1, lane);
      if (span) label(owner, span[0] + 2, middle, span[1] - 4, colours.text, colours.owned);
    }
    for (const [t] of occurrences || [])
      if (t >= view.from && t <= view.to) mark(lane, "event", t, t);
    const inView = (clientOps || []).filter((op) => op.to >= view.from && op.from <= view.to);
    for (const op of inView) {
      ctx.globalAlpha = !matches(op) ? 0.12 : witnessOps.size && !witnessOps.has(op) ? 0.45 : 1;
      mark(lane, OUTCOMES[op.outcome], op.from, op.to);
    }
    ctx.globalAlpha = 1;
    for (const op of inView.filter((op) => witnessOps.has(op) || op === view.chosen)) {
      const [left, width] = visible(op.from, op.to),
        text = `${op.request} → ${response(op)}`;
      ctx.strokeStyle = witnessOps.has(op) ? colours.violation : colours.text;
      ctx.lineWidth = 2;
      ctx.strokeRect(left - 1, lane.top + 1, width + 2, LANE - 2);
      const needed = Math.min(ctx.measureText(text).width + 8, 320);
      const start =
        width > needed + 4
          ? left + 2
          : left - needed - 4 >= labelWidth()
            ? left - needed - 2
            : left + width + 4;
      label(text, start, middle, needed, colours.text, colours.page);
    }
  };

  const drawMessages = () => {
    const drawn = messages.filter(
      (m) => m.to && m.at <= view.to && (m.arrived ?? m.at) >= view.from,
    );
    // If they would be too dense, draw only those that led to the selected response.
    const seen =
      drawn.length > ARROWS_MAX || view.to - view.from > 1e6
        ? drawn.filter((m) => view.causes.has(m))
        : drawn;
    const middles = new Map(lanes.map((lane) => [lane.name, lane.top + lane.main / 2])),
      middle = (name) => middles.get(name) ?? TOP;
    for (const message of seen) {
      const { from, to, at, arrived } = message,
        isCause = view.causes.has(message);
      const lost = arrived === null,
        end = lost ? x(at) + 14 : x(arrived),
        y = lost ? (middle(from) * 2 + middle(to)) / 3 : middle(to);
      if (end < labelWidth() || x(at) < labelWidth()) continue;
      ctx.strokeStyle = lost ? colours.violation : isCause ? colours.text : colours.soft;
      ctx.lineWidth = isCause ? 2.5 : 1;
      ctx.globalAlpha = isCause ? 1 : 0.4;
      ctx.beginPath();
      ctx.moveTo(x(at), middle(from));
      ctx.lineTo(end, y);
      const back = Math.atan2(y - middle(from), end - x(at)),
        heads = lost ? [0.8, 2.4, 3.9, 5.5] : [2.7, 3.6];
      for (const turn of heads) {
        ctx.moveTo(end, y);
        ctx.lineTo(end + 6 * Math.cos(back + turn), y + 6 * Math.sin(back + turn));
      }
      ctx.stroke();
      ctx.globalAlpha = 1;
    }
  };

  const draw = () => {
    layOut();
    const ratio = Math.min(window.devicePixelRatio || 1, 2),
      height = bottom + 2;
    canvas.style.height = height + "px";
    [canvas.width, canvas.height] = [canvas.clientWidth * ratio, height * ratio];
    ctx.scale(ratio, ratio);
    ctx.font = "12px system-ui, sans-serif";
    ctx.fillStyle = colours.band;
    for (const lane of lanes)
      if (lane.shaded) ctx.fillRect(0, lane.top, canvas.clientWidth, lane.height);
    drawAxis();
    drawMessages();
    lanes.forEach(drawLane);
    line(view.at, colours.text, 1);
    let free = 0;
    for (const { dataset } of moments) {
      if (+dataset.at < view.from || +dataset.at > view.to) continue;
      const left = Math.max(x(+dataset.at) - 6, free);
      free = left + label(dataset.letter, left, AXIS + 7, 30, colours.page, colours.soft) + 1;
    }
    for (const [at] of violations.filter(([at]) => at >= view.from && at <= view.to)) {
      line(at, colours.violation, 3);
      label(
        "violation",
        Math.min(x(at) - 28, canvas.clientWidth - 60),
        9,
        60,
        colours.page,
        colours.violation,
      );
    }
  };

  const cell = (row, text, code) => {
    const td = row.insertCell();
    td.className = code ? "" : "when";
    if (!code) return void td.append(text);
    td.append(Object.assign(document.createElement("code"), { textContent: text }));
  };

  const showOps = () => {
    const seen = ops.filter((op) => op.to >= view.from && op.from <= view.to && matches(op));
    $("count").textContent =
      seen.length > OPS_MAX
        ? `the first ${OPS_MAX} of ${seen.length} in view`
        : `${seen.length} in view`;
    const body = $("ops");
    body.replaceChildren();
    for (const op of seen.slice(0, OPS_MAX)) {
      const row = body.insertRow(),
        at = Object.assign(document.createElement("button"), {
          type: "button",
          textContent: seconds(op.from),
        });
      at.addEventListener("click", () => selectOp(op));
      row.insertCell().append(at);
      cell(row, formatDuration(op.from, op.to));
      cell(row, "c" + op.client);
      cell(row, op.request, true);
      cell(row, nodeName(op));
      cell(row, response(op), true);
    }
  };

  // Lists the events before the selected time, and a few after it.
  const showEvents = () => {
    const lines = allEvents.filter(
      ([t, nodeId, what]) =>
        !view.query ||
        `${names["n" + nodeId] ?? ""} n${nodeId || ""} ${what}`.toLowerCase().includes(view.query),
    );
    const next = lines.findIndex(([t]) => t > view.at),
      at = next < 0 ? lines.length : next,
      body = $("told");
    body.replaceChildren();
    for (const [t, nodeId, what] of lines.slice(Math.max(at - 20, 0), at + 5)) {
      const row = body.insertRow();
      row.className = t > view.at ? "later" : "";
      cell(row, seconds(t));
      cell(row, nodeId ? nameOf("n" + nodeId) : "");
      cell(row, what, true);
    }
  };

  const showStates = () => {
    $("clock").textContent = seconds(view.at);
    const state = ([id, changes]) => {
      const [, symbol, term] = changes.filter(([t]) => t <= view.at).pop() || [0, "x", null];
      const known = changes.filter(([t, , term]) => t <= view.at && term !== null).pop();
      return (
        `${nameOf("n" + id.replace(/^n/, ""))} ${LEGEND[STATES[symbol]]}` +
        (known && symbol !== "x" ? ` in term ${term ?? known[2]}` : "")
      );
    };
    const open = ops.filter((op) => op.from <= view.at && op.to > view.at).length;
    $("states").textContent = [
      ...Object.entries(nodes).map(state),
      open === 1 ? "1 operation pending" : `${open} operations pending`,
    ].join("; ");
  };

  const element = (tag, properties, ...children) => {
    const created = Object.assign(document.createElement(tag), properties);
    created.append(...children);
    return created;
  };

  // Returns the replicas of `log` at a time. Those of nodes that have not started are left out.
  const replicasAt = (log, time) =>
    Object.entries(log.nodes).flatMap(([id, samples]) => {
      const sample = samples.findLast(([t]) => t <= time);
      if (!sample) return [];
      const [, shape, end, synced, committed, applied, status] = sample;
      return [{ id, ...replicas.shapes[shape], end, synced, committed, applied, status }];
    });

  // Returns the indexes at which a replica's cells may differ from the previous ones.
  const boundaries = ({ runs, compacted, end, synced, committed }) => [
    ...[...runs.map(([start]) => start), (committed ?? 0) + 1, synced ?? 0].filter(
      (index) => index > compacted && index < end,
    ),
    compacted,
    end,
  ];

  // Returns the columns as [first, last]. A column ends wherever a row changes, and the earliest are
  // merged if there are too many. Short logs get a column for each index.
  const columnsOf = (rows) => {
    const cuts = [...new Set([1, ...rows.flatMap(boundaries)])].filter(Boolean);
    const end = Math.max(...cuts);
    if (end - 1 <= replicas.columns) return Array.from({ length: end - 1 }, (_, i) => [i + 1, i + 1]);
    cuts.sort((a, b) => a - b).splice(1, Math.max(cuts.length - 1 - replicas.columns, 0));
    return cuts.slice(1).map((next, i) => [cuts[i], next - 1]);
  };

  const logCell = (row, [first, last]) => {
    const td = (className, text) => element("td", { className }, text);
    if (boundaries(row).some((index) => index > first && index <= last)) return td("entry", "…");
    if (first < row.compacted) return td("entry committed", "S");
    if (first >= row.end) return td("", "");
    const [, term, text] = row.runs.findLast(([start]) => start <= first) ?? [0, null, "?"];
    const cell = td(term === null ? "entry" : `entry t${term % 8}`, text);
    cell.classList.toggle("committed", row.committed !== null && first <= row.committed);
    cell.classList.toggle("unsynced", row.synced !== null && first >= row.synced);
    return cell;
  };

  const logTable = (rows) => {
    const columns = columnsOf(rows),
      th = (scope, text) => element("th", { scope }, text);
    const headings = [
      columns.length ? "index" : "node",
      ...columns.map(([first, last]) => (first === last ? `${first}` : `${first}-${last}`)),
      "state",
    ];
    const status = ({ standing, committed, applied }) =>
      standing +
      (committed === null ? "" : `, commit ${committed}`) +
      (applied === null || applied === committed ? "" : `, applied ${applied}`);
    const line = (row) =>
      element(
        "tr",
        { className: row.leads ? "leads" : "" },
        th("row", nameOf("n" + row.id)),
        ...columns.map((column) => logCell(row, column)),
        element("td", {}, row.status || status(row)),
      );
    return element(
      "table",
      { className: "log" },
      element("thead", {}, element("tr", {}, ...headings.map((text) => th("col", text)))),
      element("tbody", {}, ...rows.map(line)),
    );
  };

  const elections = replicas.logs
    .flatMap((log) => log.elections.map(([at, node, term]) => ({ at, node, term, log })))
    .sort((a, b) => a.at - b.at);

  const showReplicas = () => {
    if (!replicas.logs.length) return;
    const time = pointed ?? view.at;
    const figure = (log) => {
      const won = elections.find((election) => election.at === time && election.log === log);
      const caption =
        `${log.name ? log.name + " at" : "At"} ${seconds(time)}` +
        (won ? `: ${nameOf("n" + won.node)} is elected leader` : "") +
        (won?.term ? ` of term ${won.term}` : "");
      const table = logTable(replicasAt(log, time)),
        frame = { className: "wide", tabIndex: 0, role: "group", ariaLabel: caption };
      return element("figure", {}, element("figcaption", {}, caption), element("div", frame, table));
    };
    $("replicas").replaceChildren(...replicas.logs.map(figure));
    const passed = elections.filter(({ at }) => at <= time).length;
    $("replicas-note").textContent =
      `After ${passed} of ${elections.length} elections. Point at the timeline for another time.` +
      (replicas.interval
        ? ` Between elections and steps, indexes may be ${formatDuration(0, replicas.interval)} old.`
        : "");
  };

  const render = () => {
    draw();
    showEvents();
    showOps();
    showStates();
    showReplicas();
  };

  let isFramePending = false;
  const refresh = () => {
    if (isFramePending) return;
    isFramePending = true;
    requestAnimationFrame(() => {
      isFramePending = false;
      render();
    });
  };

  const setView = (from, to) => {
    const width = Math.min(Math.max(to - from, 100), last);
    view.from = Math.min(Math.max(from, 0), last - width);
    view.to = view.from + width;
    refresh();
  };
  const zoom = (factor, around) =>
    setView(around - (around - view.from) * factor, around + (view.to - around) * factor);

  // Returns the causal chain of the last message that reached `client` by `time`, root cause first.
  const causalChain = (client, time) => {
    const reached = messages.filter(
        (m) => m.to === client && m.arrived !== null && m.arrived <= time + 1,
      ),
      chain = [];
    const last = Math.max(...reached.map((m) => m.arrived));
    for (let m = reached.find((m) => m.arrived === last); m; m = messages[m.cause])
      chain.unshift(m);
    return chain;
  };

  const selectOp = (op) => {
    view.chosen = op;
    const chain = op.outcome
      ? []
      : causalChain("c" + op.client, op.to).filter((m) => m.at >= op.from - 1);
    view.causes = new Set(chain);
    $("led").hidden = !chain.length;
    const isLocal =
      chain.length &&
      chain[0].from === "c" + op.client &&
      !chain.some((m) => m.from[0] === "n" && m.to[0] === "n");
    const lines = [
      ...chain.map((m) => `${seconds(m.at)} ${m.what}`),
      ...(isLocal ? ["This response did not wait for another node or for a disk."] : []),
    ];
    $("led").replaceChildren(
      ...lines.map((textContent) => Object.assign(document.createElement("li"), { textContent })),
    );
    view.at = op.from;
    $("slider").value = (view.at / last) * 1000;
    $("chosen").textContent =
      `c${op.client} sent to ${nodeName(op)} at ${seconds(op.from)}: ${op.request}. ` +
      `After ${formatDuration(op.from, op.to)}: ${response(op) || "done"}`;
    refresh();
  };

  const middle = () => (view.from + view.to) / 2,
    width = () => view.to - view.from;
  // Selects a time, and moves the timeline if it does not show it.
  const goTo = (time) => {
    if (time === undefined) return;
    view.at = time;
    $("slider").value = (time / last) * 1000;
    if (time < view.from || time > view.to) setView(time - width() / 2, time + width() / 2);
    refresh();
  };
  for (const button of moments)
    button.addEventListener("click", () => {
      goTo(+button.dataset.at);
      canvas.scrollIntoView({ block: "nearest" });
    });
  $("unfold")?.addEventListener("change", refresh);
  const buttons = {
    previousElection: () => goTo(elections.findLast(({ at }) => at < view.at)?.at),
    nextElection: () => goTo(elections.find(({ at }) => at > view.at)?.at),
    in: () => zoom(0.5, middle()),
    out: () => zoom(2, middle()),
    all: () => setView(0, last),
    back: () => setView(view.from - width() / 2, view.to - width() / 2),
    on: () => setView(view.from + width() / 2, view.to + width() / 2),
  };
  document
    .querySelectorAll("[data-do]")
    .forEach((button) => button.addEventListener("click", buttons[button.dataset.do]));
  const jump = (violation) => {
    view.at = violations[violation][0];
    $("slider").value = (view.at / last) * 1000;
    setView(...windows[violation]);
  };
  document.querySelectorAll(".jump").forEach((button) => {
    button.hidden = false;
    button.addEventListener("click", () => {
      jump(button.dataset.at);
      canvas.scrollIntoView({ block: "nearest" });
    });
  });
  $("filter").addEventListener("input", (event) => {
    view.query = event.target.value.trim().toLowerCase();
    refresh();
  });
  $("slider").addEventListener("input", (event) => {
    view.at = (event.target.value / 1000) * last;
    refresh();
  });
  canvas.addEventListener(
    "wheel",
    (event) => {
      // Without Ctrl or Cmd, the wheel scrolls the page as usual.
      if (!event.ctrlKey && !event.metaKey) return;
      event.preventDefault();
      zoom(event.deltaY > 0 ? 1.25 : 0.8, timeAt(event.offsetX));
    },
    { passive: false },
  );
  let drag = null;
  canvas.addEventListener("pointerdown", (event) => {
    drag = { x: event.offsetX, from: view.from, to: view.to, moved: false };
    canvas.setPointerCapture(event.pointerId);
  });
  canvas.addEventListener("pointermove", (event) => {
    if (!drag) {
      const isOnAxis = event.offsetX >= labelWidth();
      pointed = isOnAxis ? Math.min(timeAt(event.offsetX), last) : null;
      // Over the nodes, the logs stay in sight however tall the timeline is.
      const nodesEnd = Math.max(...lanes.map((lane) => (lane.changes ? lane.top + lane.height : 0)));
      $("replicas")?.classList.toggle("pinned", isOnAxis && event.offsetY < nodesEnd);
      return showReplicas();
    }
    const shift =
      ((drag.x - event.offsetX) / (canvas.clientWidth - labelWidth())) * (drag.to - drag.from);
    drag.moved ||= Math.abs(drag.x - event.offsetX) > 3;
    if (drag.moved) setView(drag.from + shift, drag.to + shift);
  });
  canvas.addEventListener("pointerleave", () => {
    pointed = null;
    $("replicas")?.classList.remove("pinned");
    showReplicas();
  });
  canvas.addEventListener("pointerup", (event) => {
    const click = drag && !drag.moved;
    drag = null;
    if (!click) return;
    const {
        name,
        clientOps,
        owned,
        faultSpans,
        occurrences,
        impacts: onLane = [],
      } = lanes.find(
        (lane) => event.offsetY >= lane.top && event.offsetY < lane.top + lane.height,
      ) || {},
      t = timeAt(event.offsetX),
      near = timeAt(event.offsetX + 4) - t;
    const hit = (clientOps || []).filter((op) => op.from - near <= t && op.to + near >= t).pop();
    if (hit) return selectOp(hit);
    view.at = Math.min(Math.max(t, 0), last);
    $("slider").value = (view.at / last) * 1000;
    const [since, node] = (occurrences || []).find(([at]) => Math.abs(at - t) <= near) || [];
    if (since !== undefined)
      $("chosen").textContent =
        `${name} at ${seconds(since)}` + (node ? `, on ${nameOf("n" + node)}` : "");
    const span = [
      ...(owned || []),
      ...(faultSpans || []),
      ...onLane.map((impact) => impact.slice(2)),
    ].find(([, , from, to]) => from - near <= t && to + near >= t);
    if (span)
      $("chosen").textContent =
        `${span[0]}, from ${seconds(span[2])} to ${seconds(span[3])}: ${span[1]}`;
    refresh();
  });
  const copy = $("copy");
  if (copy && navigator.clipboard) {
    copy.hidden = false;
    copy.addEventListener("click", () =>
      navigator.clipboard
        .writeText($("replay").textContent)
        .then(() => (copy.textContent = "Copied")),
    );
  }

  const showLegend = () => {
    $("key").replaceChildren(
      ...Object.entries(LEGEND)
        .filter(([what]) => what !== "owned" || owners.length)
        .map(([what, words]) => {
          const span = document.createElement("span"),
            swatch = Object.assign(document.createElement("canvas"), { width: 32, height: 24 });
          const tileCtx = swatch.getContext("2d"),
            height = Math.min(HEIGHTS[what] ?? 12, 12);
          tileCtx.scale(2, 2);
          tileCtx.fillStyle = fills[what];
          tileCtx.fillRect(0, (12 - height) / 2, 16, height);
          swatch.setAttribute("aria-hidden", "true");
          span.append(swatch, " " + words);
          return span;
        }),
    );
  };
  const applyTheme = () => {
    loadColours();
    showLegend();
    refresh();
  };
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", applyTheme);
  addEventListener("resize", refresh);
  document.querySelectorAll(".interactive").forEach((part) => (part.hidden = false));
  // The first button belongs to the main violation.
  const first = document.querySelector(".jump");
  if (first) jump(first.dataset.at);
  else goTo(elections.at(-1)?.at);
  // If the logs lead the page, it opens at the step that they blame.
  const guilty = document.querySelector("main > :first-child .guilty .moment");
  if (guilty) goTo(+guilty.dataset.at);
  applyTheme();
  // A hidden or headless page may never get an animation frame.
  render();
})();
