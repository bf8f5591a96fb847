// Polls the admin API of a Stepdown broker, or of a sidecar beside Apache Kafka, and renders it.
// Everything from the API enters the page as text nodes, never as markup.
const POLL_MS = 1000;
const CHECK_MS = 3000; // a check visits every partition on the controller
const CATCH_UP_MS = 2000;
const LAG_MS = 5000;
const TIMEOUT_MS = 8000;
const KAFKA_TIMEOUT_MS = 35000; // the sidecar waits for silent brokers, and reports its own timeout
const OLD_CHECK_MS = 20000;
const DRAINS_SHOWN = 10;
const GROUPS_SHOWN = 50;
const PARTITIONS_NAMED = 3;
const RISKS = {
  unavailable: "would have no leader",
  single_replica: "would be offline, with no other replica",
  below_min_isr: "would fall below min.insync.replicas",
};
const REMEDIES = {
  catch_up: "Wait for replicas to catch up.",
  drained_return: "Wait for the drained broker to return.",
  offline_return: "Start or repair the broker that is down or unhealthy.",
  never: "Add replicas.",
};

let cluster = null; // the last one that was read
const checks = new Map(); // by broker ID; absent if unknown
const catchUps = new Map(); // the same

const isKafka = () => cluster !== null && "controller_available" in cluster;
const isCurrent = (report) => report.zookeeper_available || report.controller_available;
const whyStale = () => (isKafka() ? "No active controller responds" : "ZooKeeper is unavailable");

async function get(url, options = {}) {
  const signal = AbortSignal.timeout(isKafka() ? KAFKA_TIMEOUT_MS : TIMEOUT_MS);
  const token = sessionStorage.getItem("token");
  const headers = token ? { Authorization: `Bearer ${token}` } : {};
  let response = await fetch(url, { signal, headers, ...options });
  // The browser drops the token when a broker redirects it to the controller.
  if (token && response.redirected && response.status === 401) {
    response = await fetch(response.url, { signal, headers, ...options });
  }
  if (!response.ok && response.type !== "opaque") {
    throw Object.assign(new Error((await response.json()).message), { reported: true, status: response.status });
  }
  return response;
}

const getJson = async (url) => (await get(url)).json();
const adminUrl = (broker) => (broker.admin.includes("://") ? broker.admin : `http://${broker.admin}`);
const number = (n) => (n === null ? "unknown" : n.toLocaleString("en"));
const count = (n, noun) => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;
const time = (ms) => `${new Date(ms).toISOString().slice(0, 19).replace("T", " ")} UTC`;
const sentence = (text) => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
const duration = (ms) => (ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(1)} s`);

function element(tag, className, ...children) {
  const node = document.createElement(tag);
  node.className = className;
  node.append(...children);
  return node;
}

const span = (className, ...children) => element("span", className, ...children);
const note = (text) => element("p", "note", text);
const bar = (value, max) => Object.assign(element("progress", ""), { max: Math.max(max, 1), value });

// Unchanged content stays in place, so that a selection survives the next poll.
function show(id, children) {
  const old = document.getElementById(id);
  const next = old.cloneNode();
  next.append(...children);
  if (!next.isEqualNode(old)) {
    old.replaceWith(next);
  }
}

function showRows(id, rows, whenEmpty) {
  const row = (cells) => element("tr", "", ...cells.map((cell) => element("td", "", ...[cell].flat())));
  const empty = Object.assign(element("td", "note", whenEmpty), { colSpan: 7 });
  show(id, rows.length > 0 ? rows.map(row) : [element("tr", "", empty)]);
}

function describeRisk(name, risk) {
  const named = risk.list.slice(0, PARTITIONS_NAMED);
  const names = named.map((p) => `${p.topic}-${p.partition}`).join(", ");
  const more = risk.partitions > named.length ? ", …" : "";
  const remedies = [...new Set(risk.list.map((p) => REMEDIES[p.goes_away]))].join(" ");
  return note(`${count(risk.partitions, "partition")} ${RISKS[name]} (${names}${more}). ${remedies}`);
}

function canStop(check) {
  if (!check || check.failure) {
    return [span("bad", "Unknown"), note(check ? sentence(check.failure) : "The check has no result.")];
  }
  if (!isCurrent(check)) {
    return [span("bad", "Unknown"), note(sentence(whyStale()))];
  }
  const reasons = Object.keys(RISKS)
    .filter((name) => name in check.risks)
    .map((name) => describeRisk(name, check.risks[name]));
  reasons.push(...(check.conditions || []).map((c) => note(sentence(c.message))));
  if (check.waits_for_slot || check.ruling_cause === "leaders_returning") {
    const holders = (check.slot_holders || []).map((h) => h.broker).join(", ");
    reasons.push(note(holders ? `Broker ${holders} holds the drain slot.` : "Another stop has waited longer."));
  }
  if (check.ruling === "reject") {
    return [span("bad", "No"), ...reasons];
  }
  if (check.ruling !== "go") {
    return [span("busy", "Not yet"), ...reasons];
  }
  if (check.gap) {
    return [span("bad", "Unprotected"), note(sentence(check.gap.replaceAll("_", " "))), ...reasons];
  }
  if (!check.safe) {
    return [span("bad", "With an outage"), ...reasons];
  }
  if (check.drain_state === "draining" || check.drain_state === "incomplete") {
    return [span("busy", "Not yet"), note("Its drain has not finished.")];
  }
  return span("good", "Yes");
}

// A round of checks takes long on a large cluster.
function checkAge(check) {
  const ageMs = check ? performance.now() - check.readAt : 0;
  return ageMs > OLD_CHECK_MS ? [note(`Checked ${Math.round(ageMs / 1000)} s ago.`)] : [];
}

// Kafka reports no health state, so this shows what a client can observe.
function showKafkaHealth(node) {
  if (node.silent) {
    return [span("bad", "unresponsive"), note("It is registered, but does not respond to the sidecar.")];
  }
  if (!isCurrent(cluster)) {
    return span("note", "unknown");
  }
  if (node.replicas_failed > 0) {
    return [span("bad", "log directory offline"), note(`${count(node.replicas_failed, "replica")} offline`)];
  }
  if (node.catching_up_total > 0) {
    return [span("busy", "catching up"), note(`${count(node.catching_up_total, "replica")} out of sync`)];
  }
  return span("good", "in sync");
}

function showHealth({ state, cause, stepped_down: steppedDown } = { state: "unknown" }) {
  const styles = { healthy: "good", unknown: "note", disk_slow: "busy", replicas_damaged: "busy" };
  const label = span(styles[state] || "bad", state, steppedDown ? ", stepped down" : "");
  return cause ? [label, note(cause)] : label;
}

function showCatchUp(id) {
  const catchUp = catchUps.get(id);
  if (!catchUp || catchUp.state === "done") {
    return [];
  }
  const progress = catchUp.bytes === null ? [] : [bar(catchUp.peak_bytes - catchUp.bytes, catchUp.peak_bytes)];
  return [element("p", catchUp.state === "stalled" ? "bad" : "note", ...progress, catchUp.text)];
}

function showDemotions(id) {
  return (cluster.demotions || []).filter((d) => d.broker === id).map((d) => element(
    "p", "busy", d.leaving ? "leaving" : "demoted",
    d.duration_ms > 0 ? ` until ${time(d.since_ms + d.duration_ms)}` : "", d.reason ? `: ${d.reason}` : "",
  ));
}

function roleOf(node) {
  if (node.id === cluster.controller) {
    return node.roles === "controller" ? " controller, no broker" : " controller";
  }
  return { controller: " voter, no broker", "broker,controller": " voter" }[node.roles] || "";
}

function showBrokers() {
  const most = Math.max(...cluster.brokers.map((b) => b.leaders));
  const online = cluster.brokers.map((b) => [b.id, [
    span("together", String(b.id), span("note", roleOf(b))),
    b.host ? `${b.host}:${b.port}` : "",
    b.rack || "",
    [isKafka() ? showKafkaHealth(b) : showHealth(b.health), showCatchUp(b.id), showDemotions(b.id)].flat(),
    b.roles === "controller" ? "" : span("together", bar(b.leaders, most), number(b.leaders)),
    b.roles === "controller" ? "" : number(b.replicas),
    [canStop(checks.get(b.id)), checkAge(checks.get(b.id))].flat(),
  ]]);
  const down = (cluster.brokers_down || []).map((id) => [
    id, [String(id), "", "", isCurrent(cluster) ? span("bad", "down") : span("note", "unknown"), "", "", ""],
  ]);
  showRows("brokers", [...online, ...down].sort((a, b) => a[0] - b[0]).map((row) => row[1]), "No broker is registered.");
}

function showSummary() {
  const alarming = (n, text) => span(n > 0 ? "bad" : "", `${number(n)} ${text}`);
  show("summary", [
    ...(isKafka() ? [`${count(cluster.brokers.length, "node")} online · `, alarming(cluster.brokers_down.length, "down")]
      : [count(cluster.brokers.length, "broker")]),
    ` · ${count(cluster.topics, "topic")} · `,
    `${count(cluster.partitions, "partition")} · `,
    ...(cluster.reassigning > 0 ? [`${number(cluster.reassigning)} being reassigned · `] : []),
    alarming(cluster.under_replicated - (cluster.in_transit ?? 0), "under-replicated"), " · ",
    ...("under_min_isr" in cluster ? [alarming(cluster.under_min_isr, "below min ISR"), " · "] : []),
    alarming(cluster.offline, "offline"),
    span("bad", isCurrent(cluster) ? "" : ` · ${whyStale()}, so this is the last known state`),
    ` · ${isKafka() ? "Apache Kafka " : ""}cluster ${cluster.cluster_id}`,
  ]);
}

function describeReturn(holder) {
  const settle = `${Math.ceil(holder.settle_left_ms / 1000)} s`;
  const texts = {
    response: "It is registered, but does not respond.",
    settling: `It is in sync, and settles for another ${settle}.`,
    leaders: `It is in sync, and waits for ${count(holder.leaders_owed || 0, "leader")} to return.`,
  };
  const catchingUp = `It is back and catching up${holder.settle_left_ms > 0 ? `, and then settles for ${settle}` : ""}.`;
  return holder.waits_for in texts ? [note(texts[holder.waits_for])] : [note(catchingUp), ...showCatchUp(holder.broker)];
}

async function describeHolder(holder) {
  const why = [holder.reason, holder.requested_by && `requested by ${holder.requested_by}`].filter(Boolean);
  const lines = [element("p", "", span("busy", `Broker ${holder.broker}`),
    ` holds it since ${time(holder.since_ms)}${why.length > 0 ? ": " : ""}${why.join(", ")}`)];
  if (holder.state !== "draining") {
    return [...lines, ...(holder.state === "down" ? [note("It is down.")] : describeReturn(holder))];
  }
  if (isKafka()) {
    const node = cluster.brokers.find((b) => b.id === holder.broker);
    return [...lines, note(node ? `${node.drain_state}: it leads ${count(node.leaders, "partition")}` : "It is down.")];
  }
  // Without a drain ID this renews no lease.
  const drain = await getJson(`v1/brokers/${holder.broker}/drain`).catch(() => null);
  if (!drain) {
    return [...lines, note("Its progress is unknown.")];
  }
  const blocked = drain.blocked.filter((p) => p.reason !== "queued").slice(0, PARTITIONS_NAMED);
  return [
    ...lines,
    element("p", "", bar(drain.moved, drain.moved + drain.leaders_remaining),
      `${drain.state}: ${count(drain.moved, "leader")} moved, ${number(drain.leaders_remaining)} remaining`),
    ...blocked.map((p) => note(`${p.topic}-${p.partition}: ${p.explanation}`)),
  ];
}

async function showSlot() {
  if (cluster.slot_holders === null) {
    show("slot", [span("bad", "Unknown"), note("Its topic cannot be read. Run `stepdown doctor`.")]);
    return;
  }
  const lines = (await Promise.all(cluster.slot_holders.map(describeHolder))).flat();
  if (cluster.cluster_shutdown) {
    lines.push(element("p", "busy", "The whole cluster is shutting down."));
  }
  if (cluster.queue && cluster.queue.length > 0) {
    const { length, total_ms: totalMs } = cluster.queue;
    const forecast = totalMs === null ? "" : `, about ${count(Math.ceil(totalMs / 60000), "minute")} in all`;
    lines.push(element("p", "busy", `${count(length, "stop")} in the queue${forecast}.`));
  }
  show("slot", lines.length > 0 ? lines : [note("Free.")]);
}

function drainOutcome(d) {
  const styles = { active: "busy", drained: "good", cleared: "good", undone: "note" };
  const verdict = d.verdict || "active";
  // The gap of an active drain can still close, and no stop follows one that was undone.
  if (d.gap && verdict !== "active" && verdict !== "undone") {
    return span("bad", `${verdict}, unprotected (${d.gap.replaceAll("_", " ")})`);
  }
  return span(styles[verdict] || "bad", verdict);
}

function showDrains(drains, whenEmpty = "None yet.") {
  const readyMs = (d) => d.drained_ms || d.cleared_ms;
  showRows("drains", drains.slice(0, DRAINS_SHOWN).map((d) => [
    span("together", time(d.started_ms)),
    String(d.broker),
    drainOutcome(d),
    d.cleared_ms ? span("note", "left to Kafka") : `${number(d.moved)} of ${number(d.leaders)}`,
    readyMs(d) ? duration(readyMs(d) - d.started_ms) : "",
    d.reason,
    d.requested_by,
  ]), whenEmpty);
}

// The page outlives a restart of its own broker by moving to another one.
async function moveIfBrokerIsDown() {
  const responds = (url) => get(`${url}/livez`, { mode: "no-cors" }).then(() => true, () => false);
  if (!cluster || await responds(".")) {
    return;
  }
  for (const broker of cluster.brokers.filter((b) => b.admin)) {
    if (await responds(adminUrl(broker))) {
      location.replace(adminUrl(broker));
      return;
    }
  }
}

function showProblem(error) {
  const problem = document.getElementById("problem");
  problem.hidden = !error;
  problem.lastElementChild.hidden = isKafka() || Boolean(error && error.reported);
  problem.firstElementChild.textContent = error ? `The state is unknown: ${error.message}.` : "";
  document.getElementById("login").hidden = !error || error.status !== 401;
  document.body.classList.toggle("stale", Boolean(error));
}

async function pollCluster() {
  try {
    cluster = await getJson("v1/cluster");
    showSummary();
    showBrokers();
    await showSlot();
    await getJson("v1/drains").then((r) => showDrains(r.drains), (e) => showDrains([], `Unknown: ${e.message}.`));
    document.getElementById("lag").hidden = isKafka();
    showProblem(null);
  } catch (error) {
    checks.clear();
    catchUps.clear();
    if (cluster) {
      showBrokers();
    }
    showProblem(error);
    await moveIfBrokerIsDown();
  }
}

async function pollChecks() {
  for (const { id } of cluster.brokers) {
    const check = await getJson(`v1/brokers/${id}/check`).catch((error) => ({ failure: error.message }));
    checks.set(id, { ...check, readAt: performance.now() });
  }
  showBrokers();
}

// A Stepdown broker measures its own catch-up, and the sidecar measures Kafka's.
async function pollCatchUps() {
  // A drained broker is out of sync, but does not replicate.
  const mayCatchUp = (b) => (isKafka() ? b.catching_up_total > 0 : b.admin && !b.draining);
  const candidates = cluster.under_replicated > 0 ? cluster.brokers.filter(mayCatchUp) : [];
  const results = await Promise.all(candidates.map((b) => getJson(
    isKafka() ? `v1/brokers/${b.id}/catch-up` : `${adminUrl(b)}/v1/broker`,
  ).catch(() => ({}))));
  catchUps.clear();
  results.forEach((result) => catchUps.set(result.broker, result.catch_up));
}

// Each broker reports the groups that it coordinates, in Prometheus' text format.
function readGroups(text, lags, members) {
  const label = (value) => value.replace(/\\(.)/g, (_, c) => (c === "n" ? "\n" : c));
  const row = /^stepdown_group_(?:lag|members)\{group="((?:[^"\\]|\\.)*)"(?:,topic="([^"]*)")?\} (\d+)$/gm;
  for (const [, group, topic, value] of text.matchAll(row)) {
    if (topic === undefined) {
      members.set(label(group), Number(value));
    } else {
      lags.set(`${topic} ${group}`, { group: label(group), topic, lag: Number(value) });
    }
  }
}

async function pollGroups() {
  if (isKafka()) {
    return;
  }
  const lags = new Map();
  const members = new Map();
  const silent = [];
  // The address in the browser may differ from the advertised one, for example through a tunnel.
  const own = await getJson("v1/broker").catch(() => ({}));
  await Promise.all(cluster.brokers.map(async (broker) => {
    try {
      const response = await get(broker.id === own.broker ? "metrics" : `${adminUrl(broker)}/metrics`);
      readGroups(await response.text(), lags, members);
    } catch (error) {
      silent.push(broker.id);
    }
  }));
  const rows = [...lags.values()].sort((a, b) => b.lag - a.lag || a.group.localeCompare(b.group));
  const measured = new Set(rows.map((r) => r.group));
  rows.push(...[...members.keys()].filter((g) => !measured.has(g)).map((group) => ({ group, topic: "", lag: null })));
  showRows("groups", rows.slice(0, GROUPS_SHOWN).map((r) => [
    r.group, r.topic, number(members.has(r.group) ? members.get(r.group) : null), number(r.lag),
  ]), silent.length > 0 ? "Unknown." : "No group has been reported.");
  show("groups-note", [
    rows.length > GROUPS_SHOWN ? `The ${GROUPS_SHOWN} largest of ${number(rows.length)}. ` : "",
    silent.length > 0 ? `The groups of broker ${silent.sort().join(", ")} cannot be read from here.` : "",
  ]);
}

async function repeat(poll, intervalMs) {
  const ready = !document.hidden && (cluster || poll === pollCluster);
  try {
    if (ready) {
      await poll();
    }
  } finally {
    setTimeout(repeat, ready ? intervalMs : POLL_MS / 10, poll, intervalMs);
  }
}

// The token stays in this tab, and is forgotten when that closes.
document.getElementById("login").addEventListener("submit", (event) => {
  event.preventDefault();
  sessionStorage.setItem("token", event.target.querySelector("input").value.trim());
  event.target.reset();
});

repeat(pollCluster, POLL_MS);
repeat(pollChecks, CHECK_MS);
repeat(pollCatchUps, CATCH_UP_MS);
repeat(pollGroups, LAG_MS);
