"use strict";
// Draws the run in the element `data`. Text is always inserted as text, never as markup.
(() => {
  const $ = (id) => document.getElementById(id);
  const {
    last,
    nodes,
    progress,
    ops: rows,
    faults,
    impacts,
    windows,
    owners,
    told,
    broken,
    events,
    messages: heard,
  } = JSON.parse($("data").textContent);
  const messages = heard.map(([from, to, at, arrived, because, what]) => ({
    from,
    to,
    at,
    arrived,
    because,
    what,
  }));
  const all = [
    ...told,
    ...messages.map(({ from, at, what }) => [at, from[0] === "n" ? +from.slice(1) : 0, what]),
  ].sort(([a], [b]) => a - b);
  const ops = rows.map(([client, ask, from, took, how, answer, node]) => ({
    client,
    ask,
    from,
    to: from + took,
    how,
    answer,
    node,
  }));
  const canvas = $("chart"),
    pen = canvas.getContext("2d");
  const ENDS = ["ok", "refused", "unknown"],
    STATES = { L: "leads", C: "stands", "·": "runs", x: "down" };
  const WORDS = {
    leads: "leader",
    stands: "candidate",
    runs: "running",
    down: "down",
    paused: "paused",
    partitioned: "partitioned",
    fault: "other fault",
    ok: "ok",
    refused: "failed",
    unknown: "unknown",
    owned: "owned",
    event: "event",
    broken: "violation",
  };
  const HEIGHTS = {
    leads: 14,
    stands: 8,
    runs: 4,
    ok: 10,
    refused: 5,
    unknown: 13,
    owned: 14,
    fault: 10,
    event: 12,
    broken: 14,
  };
  // These states cover a whole lane, each with its own pattern, so that they differ without colour too.
  const COVERS = ["partitioned", "paused", "down"];
  // A node's lane has its state in the upper part, and a strip for other faults below.
  const LANE = 18,
    STATE = 30,
    STRIP = 16,
    TOP = 22,
    SHOWN = 200,
    ARROWS = 200;
  const guilty = new Set(broken.flatMap(([, places]) => places.map((place) => ops[place])));
  const view = { from: 0, to: last, at: 0, chosen: null, led: new Set(), wanted: "" };

  const clients = new Map();
  for (const op of ops) {
    if (!clients.has(op.client)) clients.set(op.client, []);
    clients.get(op.client).push(op);
  }
  // Spans of one name share lanes, as far as they do not overlap; of a crowd, some are drawn.
  const packed = (spans, named, kind, most) => {
    const shared = [];
    for (const span of spans) {
      const name = named(span),
        same = shared.filter((lane) => lane.name === name);
      const free = same.find((lane) => lane[kind].at(-1)[3] <= span[2]);
      if (free) free[kind].push(span);
      else if (same.length < most) shared.push({ name, [kind]: [span] });
    }
    return shared;
  };
  const lanes = [
    ...Object.entries(nodes).map(([id, changes]) => ({
      name: "n" + id.replace(/^n/, ""),
      changes,
    })),
    ...[...clients].sort(([a], [b]) => a - b).map(([id, asked]) => ({ name: "c" + id, asked })),
    ...packed(
      owners.sort((a, b) => a[2] - b[2]),
      ([what]) => what,
      "owned",
      8,
    ).sort((a, b) => a.name.localeCompare(b.name, "en", { numeric: true })),
    ...packed(faults, ([id]) => id.replace(/-\d+$/, ""), "hits", Infinity),
    // Only the first acknowledged write is recorded as an event.
    ...Object.entries(events).map(([name, happened]) => ({
      name: name === "write-acknowledged" ? "first acknowledged write" : name,
      happened,
    })),
  ];
  let bottom = TOP;
  for (const [index, lane] of lanes.entries()) {
    lane.impacts =
      lane.changes || lane.asked ? impacts.filter(([target]) => target === lane.name) : [];
    const hasStrip = lane.changes && lane.impacts.some(([, kind]) => !COVERS.includes(kind));
    Object.assign(lane, {
      shaded: index % 2 === 1,
      top: bottom,
      main: lane.changes ? STATE : LANE,
    });
    lane.height = lane.main + (hasStrip ? STRIP : 0);
    bottom += lane.height;
  }

  const seconds = (t) => (t / 1e6).toFixed(view.to - view.from < 2e5 ? 6 : 3) + " s";
  const took = (from, to) =>
    to - from < 1e6
      ? ((to - from) / 1e3).toFixed(1) + " ms"
      : ((to - from) / 1e6).toFixed(2) + " s";
  const by = (op) => (op.node ? "n" + op.node : "?");
  const answer = (op) => (op.how ? WORDS[ENDS[op.how]] + (op.answer && ": ") : "") + op.answer;
  const said = (op) => ["c" + op.client, op.ask, by(op), answer(op)].join(" ").toLowerCase();
  // `c1` and `n2` are whom they name, and no parts of keys or values.
  const has = (op, word) =>
    /^c\d+$/.test(word)
      ? word === "c" + op.client
      : /^n\d+$/.test(word)
        ? word === by(op)
        : said(op).includes(word);
  const matches = (op) => !view.wanted || view.wanted.split(/\s+/).every((word) => has(op, word));

  let colours = {},
    fills = {};
  const learnColours = () => {
    const style = getComputedStyle(document.documentElement);
    colours = Object.fromEntries(
      [...Object.keys(WORDS), "page", "text", "soft", "line", "band"].map((name) => [
        name,
        style.getPropertyValue("--" + name),
      ]),
    );
    const pattern = (colour, path) => {
      const tile = Object.assign(document.createElement("canvas"), { width: 10, height: 10 }),
        brush = tile.getContext("2d");
      Object.assign(brush, {
        fillStyle: colour,
        strokeStyle: colour,
        lineWidth: 2,
        globalAlpha: 0.15,
      });
      brush.fillRect(0, 0, 10, 10);
      brush.globalAlpha = 0.8;
      brush.stroke(new Path2D(path));
      return pen.createPattern(tile, "repeat");
    };
    fills = {
      ...colours,
      paused: pattern(colours.paused, "M2 0V10M7 0V10"),
      partitioned: pattern(colours.partitioned, "M0 10L10 0M-5 5L5-5M5 15L15 5"),
    };
  };

  const names = () => Math.min(170, canvas.clientWidth / 4);
  const x = (t) =>
    names() + ((t - view.from) / (view.to - view.from)) * (canvas.clientWidth - names() - 4);
  const when = (px) =>
    view.from + ((px - names()) / (canvas.clientWidth - names() - 4)) * (view.to - view.from);

  // Returns the visible part of a span as [left, width] in pixels, or null.
  const visible = (from, to) => {
    const left = Math.max(x(from), names()),
      right = Math.min(x(to), canvas.clientWidth);
    return right < left ? null : [left, Math.max(right - left, 1.5)];
  };

  const mark = (lane, what, from, to) => {
    const span = visible(from, to),
      height = COVERS.includes(what) ? lane.main - 2 : HEIGHTS[what];
    if (!span) return;
    pen.fillStyle = fills[what];
    pen.fillRect(span[0], lane.top + (lane.main - height) / 2, span[1], height);
  };

  // Writes text on its own background, shortened to fit `room`. Returns the width that it used.
  const label = (text, left, middle, room, colour, background) => {
    let shown = text;
    for (
      let length = Math.min(text.length, room / 4);
      pen.measureText(shown).width + 6 > room;
      length -= 2
    ) {
      if (length < 6) return 0;
      shown = text.slice(0, length) + "…";
    }
    const width = pen.measureText(shown).width + 6;
    pen.fillStyle = background;
    pen.fillRect(left, middle - 7, width, 14);
    pen.fillStyle = colour;
    pen.fillText(shown, left + 3, middle + 4);
    return width;
  };

  const line = (t, colour, width, lane) => {
    if (t < view.from || t > view.to) return;
    pen.fillStyle = colour;
    if (lane === undefined) pen.fillRect(x(t) - width / 2, TOP - 4, width, bottom - TOP + 4);
    else pen.fillRect(x(t) - width / 2, lane.top + 3, width, lane.main - 6);
  };

  const drawAxis = () => {
    const rough = (view.to - view.from) / Math.max(canvas.clientWidth / 130, 1),
      power = 10 ** Math.floor(Math.log10(rough));
    const step = Math.max(
      [1, 2, 5, 10].map((n) => n * power).find((n) => n >= rough),
      1,
    );
    for (let t = Math.ceil(view.from / step) * step; t <= view.to; t += step) {
      pen.fillStyle = colours.line;
      pen.fillRect(x(t), TOP - 4, 1, bottom - TOP + 4);
      pen.fillStyle = colours.soft;
      if (x(t) < canvas.clientWidth - 50) pen.fillText(+(t / 1e6).toFixed(6) + " s", x(t) + 3, 12);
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
      if (state === "leads") labels.unshift([state, "leader, term " + term, from, to]);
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
      const room = span[0] + span[1] - left,
        middle = lane.top + lane.main / 2;
      const used = label(
        text,
        left,
        middle,
        room,
        kind === "leads" ? "#000" : colours.page,
        colours[kind],
      );
      if (used) free = left + used + 8;
    }
    const others = lane.changes
      ? lane.impacts.filter(([, kind, , , from, to]) => !COVERS.includes(kind) && visible(from, to))
      : [];
    pen.fillStyle = colours.fault;
    for (const [, , , , from, to] of others) {
      const [left, width] = visible(from, to);
      pen.fillRect(left, lane.top + STATE + STRIP - 4, width, 3);
      pen.fillRect(left, lane.top + STATE, 2, STRIP - 1);
    }
    for (const [i, [, , , text, from, to]] of others.entries()) {
      const [left, width] = visible(from, to),
        next = others[i + 1] ? visible(others[i + 1][4], others[i + 1][5])[0] : canvas.clientWidth;
      const room = Math.min(next - left, Math.max(width, 160)) - 3;
      label(
        text.replace(lane.name + ": ", ""),
        left + 3,
        lane.top + STATE + 5,
        room,
        colours.text,
        "transparent",
      );
    }
  };

  const drawLane = (lane) => {
    const { name, asked, owned, hits, happened } = lane,
      middle = lane.top + lane.main / 2;
    pen.fillStyle = colours.text;
    pen.fillText(name, 2, middle + 4, names() - 8);
    drawStates(lane);
    for (const [, text, from, to] of hits || []) {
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
    for (const [t] of happened || []) if (t >= view.from && t <= view.to) mark(lane, "event", t, t);
    const inView = (asked || []).filter((op) => op.to >= view.from && op.from <= view.to);
    for (const op of inView) {
      pen.globalAlpha = !matches(op) ? 0.12 : guilty.size && !guilty.has(op) ? 0.45 : 1;
      mark(lane, ENDS[op.how], op.from, op.to);
    }
    pen.globalAlpha = 1;
    for (const op of inView.filter((op) => guilty.has(op) || op === view.chosen)) {
      const [left, width] = visible(op.from, op.to),
        text = `${op.ask} → ${answer(op)}`;
      pen.strokeStyle = guilty.has(op) ? colours.broken : colours.text;
      pen.lineWidth = 2;
      pen.strokeRect(left - 1, lane.top + 1, width + 2, LANE - 2);
      const needed = Math.min(pen.measureText(text).width + 8, 320);
      const start =
        width > needed + 4
          ? left + 2
          : left - needed - 4 >= names()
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
      drawn.length > ARROWS || view.to - view.from > 1e6
        ? drawn.filter((m) => view.led.has(m))
        : drawn;
    const middles = new Map(lanes.map((lane) => [lane.name, lane.top + lane.main / 2])),
      middle = (name) => middles.get(name) ?? TOP;
    for (const message of seen) {
      const { from, to, at, arrived } = message,
        led = view.led.has(message);
      const lost = arrived === null,
        end = lost ? x(at) + 14 : x(arrived),
        y = lost ? (middle(from) * 2 + middle(to)) / 3 : middle(to);
      if (end < names() || x(at) < names()) continue;
      pen.strokeStyle = lost ? colours.broken : led ? colours.text : colours.soft;
      pen.lineWidth = led ? 2.5 : 1;
      pen.globalAlpha = led ? 1 : 0.4;
      pen.beginPath();
      pen.moveTo(x(at), middle(from));
      pen.lineTo(end, y);
      const back = Math.atan2(y - middle(from), end - x(at)),
        heads = lost ? [0.8, 2.4, 3.9, 5.5] : [2.7, 3.6];
      for (const turn of heads) {
        pen.moveTo(end, y);
        pen.lineTo(end + 6 * Math.cos(back + turn), y + 6 * Math.sin(back + turn));
      }
      pen.stroke();
      pen.globalAlpha = 1;
    }
  };

  const draw = () => {
    const ratio = Math.min(window.devicePixelRatio || 1, 2),
      height = bottom + 2;
    canvas.style.height = height + "px";
    [canvas.width, canvas.height] = [canvas.clientWidth * ratio, height * ratio];
    pen.scale(ratio, ratio);
    pen.font = "12px system-ui, sans-serif";
    pen.fillStyle = colours.band;
    for (const lane of lanes)
      if (lane.shaded) pen.fillRect(0, lane.top, canvas.clientWidth, lane.height);
    drawAxis();
    drawMessages();
    lanes.forEach(drawLane);
    line(view.at, colours.text, 1);
    for (const [at] of broken.filter(([at]) => at >= view.from && at <= view.to)) {
      line(at, colours.broken, 3);
      label(
        "violation",
        Math.min(x(at) - 28, canvas.clientWidth - 60),
        9,
        60,
        colours.page,
        colours.broken,
      );
    }
  };

  const cell = (row, text, code) => {
    const td = row.insertCell();
    td.className = code ? "" : "when";
    if (!code) return void td.append(text);
    td.append(Object.assign(document.createElement("code"), { textContent: text }));
  };

  const list = () => {
    const seen = ops.filter((op) => op.to >= view.from && op.from <= view.to && matches(op));
    $("count").textContent =
      seen.length > SHOWN
        ? `the first ${SHOWN} of ${seen.length} in view`
        : `${seen.length} in view`;
    const body = $("ops");
    body.replaceChildren();
    for (const op of seen.slice(0, SHOWN)) {
      const row = body.insertRow(),
        at = Object.assign(document.createElement("button"), {
          type: "button",
          textContent: seconds(op.from),
        });
      at.addEventListener("click", () => choose(op));
      row.insertCell().append(at);
      cell(row, took(op.from, op.to));
      cell(row, "c" + op.client);
      cell(row, op.ask, true);
      cell(row, by(op));
      cell(row, answer(op), true);
    }
  };

  // The lines before the moment that is looked at, and a few after it.
  const story = () => {
    const lines = all.filter(
      ([t, who, what]) =>
        !view.wanted || `n${who || ""} ${what}`.toLowerCase().includes(view.wanted),
    );
    const next = lines.findIndex(([t]) => t > view.at),
      at = next < 0 ? lines.length : next,
      body = $("told");
    body.replaceChildren();
    for (const [t, who, what] of lines.slice(Math.max(at - 20, 0), at + 5)) {
      const row = body.insertRow();
      row.className = t > view.at ? "later" : "";
      cell(row, seconds(t));
      cell(row, who ? "n" + who : "");
      cell(row, what, true);
    }
  };

  const tell = () => {
    $("clock").textContent = seconds(view.at);
    const state = ([id, changes]) => {
      const [, is, term] = changes.filter(([t]) => t <= view.at).pop() || [0, "x", null];
      const known = changes.filter(([t, , term]) => t <= view.at && term !== null).pop();
      const [, applied, committed] = (progress[id] || []).filter(([t]) => t <= view.at).pop() || [];
      const far =
        is === "x" || applied === undefined ? "" : `, applied ${applied}, committed ${committed}`;
      return (
        `n${id.replace(/^n/, "")} ${WORDS[STATES[is]]}` +
        (known && is !== "x" ? ` in term ${term ?? known[2]}` : "") +
        far
      );
    };
    const open = ops.filter((op) => op.from <= view.at && op.to > view.at).length;
    $("states").textContent = [
      ...Object.entries(nodes).map(state),
      open === 1 ? "1 operation pending" : `${open} operations pending`,
    ].join("; ");
  };

  let waits = false;
  const refresh = () => {
    if (waits) return;
    waits = true;
    requestAnimationFrame(() => {
      waits = false;
      draw();
      story();
      list();
      tell();
    });
  };

  const look = (from, to) => {
    const width = Math.min(Math.max(to - from, 100), last);
    view.from = Math.min(Math.max(from, 0), last - width);
    view.to = view.from + width;
    refresh();
  };
  const zoom = (by, around) =>
    look(around - (around - view.from) * by, around + (view.to - around) * by);

  // What led to the last thing that had reached a client by then, the first cause first.
  const ledTo = (client, by) => {
    const reached = messages.filter(
        (m) => m.to === client && m.arrived !== null && m.arrived <= by + 1,
      ),
      chain = [];
    const last = Math.max(...reached.map((m) => m.arrived));
    for (let m = reached.find((m) => m.arrived === last); m; m = messages[m.because])
      chain.unshift(m);
    return chain;
  };

  const choose = (op) => {
    view.chosen = op;
    const chain = op.how ? [] : ledTo("c" + op.client, op.to).filter((m) => m.at >= op.from - 1);
    view.led = new Set(chain);
    $("led").hidden = !chain.length;
    const alone =
      chain.length &&
      chain[0].from === "c" + op.client &&
      !chain.some((m) => m.from[0] === "n" && m.to[0] === "n");
    const lines = [
      ...chain.map((m) => `${seconds(m.at)} ${m.what}`),
      ...(alone ? ["This response did not wait for another node or for a disk."] : []),
    ];
    $("led").replaceChildren(
      ...lines.map((textContent) => Object.assign(document.createElement("li"), { textContent })),
    );
    view.at = op.from;
    $("slider").value = (view.at / last) * 1000;
    $("chosen").textContent =
      `c${op.client} sent to ${by(op)} at ${seconds(op.from)}: ${op.ask}. After ${took(op.from, op.to)}: ${answer(op) || "done"}`;
    refresh();
  };

  const middle = () => (view.from + view.to) / 2,
    width = () => view.to - view.from;
  const buttons = {
    in: () => zoom(0.5, middle()),
    out: () => zoom(2, middle()),
    all: () => look(0, last),
    back: () => look(view.from - width() / 2, view.to - width() / 2),
    on: () => look(view.from + width() / 2, view.to + width() / 2),
  };
  document
    .querySelectorAll("[data-do]")
    .forEach((button) => button.addEventListener("click", buttons[button.dataset.do]));
  const jump = (violation) => {
    view.at = broken[violation][0];
    $("slider").value = (view.at / last) * 1000;
    look(...windows[violation]);
  };
  document.querySelectorAll(".jump").forEach((button) => {
    button.hidden = false;
    button.addEventListener("click", () => {
      jump(button.dataset.at);
      canvas.scrollIntoView({ block: "nearest" });
    });
  });
  $("filter").addEventListener("input", (event) => {
    view.wanted = event.target.value.trim().toLowerCase();
    refresh();
  });
  $("slider").addEventListener("input", (event) => {
    view.at = (event.target.value / 1000) * last;
    refresh();
  });
  canvas.addEventListener(
    "wheel",
    (event) => {
      // The page scrolls as ever.
      if (!event.ctrlKey && !event.metaKey) return;
      event.preventDefault();
      zoom(event.deltaY > 0 ? 1.25 : 0.8, when(event.offsetX));
    },
    { passive: false },
  );
  let held = null;
  canvas.addEventListener("pointerdown", (event) => {
    held = { x: event.offsetX, from: view.from, to: view.to, moved: false };
    canvas.setPointerCapture(event.pointerId);
  });
  canvas.addEventListener("pointermove", (event) => {
    if (!held) return;
    const by = ((held.x - event.offsetX) / (canvas.clientWidth - names())) * (held.to - held.from);
    held.moved ||= Math.abs(held.x - event.offsetX) > 3;
    if (held.moved) look(held.from + by, held.to + by);
  });
  canvas.addEventListener("pointerup", (event) => {
    const click = held && !held.moved;
    held = null;
    if (!click) return;
    const {
        name,
        asked,
        owned,
        hits,
        happened,
        impacts: onLane = [],
      } = lanes.find(
        (lane) => event.offsetY >= lane.top && event.offsetY < lane.top + lane.height,
      ) || {},
      t = when(event.offsetX),
      near = when(event.offsetX + 4) - t;
    const hit = (asked || []).filter((op) => op.from - near <= t && op.to + near >= t).pop();
    if (hit) return choose(hit);
    view.at = Math.min(Math.max(t, 0), last);
    $("slider").value = (view.at / last) * 1000;
    const [since, node] = (happened || []).find(([at]) => Math.abs(at - t) <= near) || [];
    if (since !== undefined)
      $("chosen").textContent = `${name} at ${seconds(since)}` + (node ? `, on n${node}` : "");
    const span = [
      ...(owned || []),
      ...(hits || []),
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

  const key = () => {
    $("key").replaceChildren(
      ...Object.entries(WORDS)
        .filter(([what]) => what !== "owned" || owners.length)
        .map(([what, words]) => {
          const span = document.createElement("span"),
            sign = Object.assign(document.createElement("canvas"), { width: 32, height: 24 });
          const brush = sign.getContext("2d"),
            height = Math.min(HEIGHTS[what] ?? 12, 12);
          brush.scale(2, 2);
          brush.fillStyle = fills[what];
          brush.fillRect(0, (12 - height) / 2, 16, height);
          sign.setAttribute("aria-hidden", "true");
          span.append(sign, " " + words);
          return span;
        }),
    );
  };
  const dress = () => {
    learnColours();
    key();
    refresh();
  };
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", dress);
  addEventListener("resize", refresh);
  document.querySelectorAll(".interactive").forEach((part) => (part.hidden = false));
  // The first button belongs to the main violation.
  const first = document.querySelector(".jump");
  if (first) jump(first.dataset.at);
  dress();
})();
