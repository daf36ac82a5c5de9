// One level of the key browser's tree: the prefixes and keys directly below a prefix, or the matches of a pattern. It adds up the steps of
// a scan. Only the largest entries are kept, so its memory is bounded even if every key has a prefix of its own.

export const PREFIXES_MAX = 2000, KEYS_MAX = 200;

const byName = (one, other) => (one.text < other.text ? -1 : one.text > other.text ? 1 : 0);
export const ORDERS = {memory: (one, other) => other.bytes - one.bytes || other.keys - one.keys || byName(one, other), name: byName};

export class Level {
  // Both are percent-encoded.
  constructor({prefix = "", pattern = ""}) {
    this.prefix = prefix;
    this.pattern = pattern;
    this.cursor = "0";
    this.isDone = false;
    this.missingGroups = new Set();
    this.clear();
  }

  clear() {
    this.prefixes = new Map();  // by id. One that has been opened has a `level` of its own
    this.named = new Map();  // the keys, likewise
    this.keys = this.bytes = this.longNames = this.progress = 0;
    this.lacksSizes = false;
    this.hasDropped = false;  // a prefix that is met from now on may have been counted before
  }

  // `step`: an answer to scan.json.
  add(step) {
    if (step.beginsAgain) this.clear();
    this.cursor = step.cursor;
    this.isDone = step.cursor === "0";
    this.progress = step.progress;
    this.longNames += step.longNames;
    this.lacksSizes ||= step.lacksSizes;
    step.missingGroups.forEach(group => this.missingGroups.add(group));
    for (const part of [...step.prefixes, ...step.keys, step.otherPrefixes, step.otherKeys]) {
      this.keys += part.keys;
      this.bytes += part.bytes;
    }
    for (const key of step.keys) if (!this.named.has(key.id)) this.named.set(key.id, key);
    for (const part of step.prefixes) {
      const known = this.prefixes.get(part.id);
      if (known) Object.assign(known, {keys: known.keys + part.keys, bytes: known.bytes + part.bytes});
      else this.prefixes.set(part.id, {...part, isPrefix: true, isLowerBound: this.hasDropped});
    }
    if (step.otherPrefixes.keys > 0) {
      this.hasDropped = true;
      this.prefixes.forEach(prefix => { prefix.isLowerBound = true; });
    }
    if (keepLargest(this.prefixes, PREFIXES_MAX)) this.hasDropped = true;
    keepLargest(this.named, KEYS_MAX);
  }

  entries(order) {
    return [...this.prefixes.values(), ...this.named.values()].sort(ORDERS[order]);
  }
}

// Returns whether it has dropped any. A prefix that the user has opened stays.
function keepLargest(entries, most) {
  if (entries.size <= most) return false;
  for (const entry of [...entries.values()].sort(ORDERS.memory).slice(most)) if (!entry.level) entries.delete(entry.id);
  return true;
}
