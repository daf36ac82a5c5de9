// Runs the labs' WebAssembly program (coterie/course/labs/browser) in a worker, so that the page stays usable and a long run can be stopped. The
// program is loaded when it is first needed.

// The worker: one run of a command. Of WASI preview 1 it gives the program its arguments, its output and its exit, and nothing else.
function wasmWorker() {
  onmessage = async ({ data: { program, words } }) => {
    const encoded = words.map((word) => new TextEncoder().encode(word + "\0"));
    const written = { 1: [], 2: [] };
    let memory, code = 0;
    const get = (at) => new DataView(memory.buffer).getUint32(at, true);
    const put = (at, value) => new DataView(memory.buffer).setUint32(at, value, true);
    const badFile = () => 8;
    const wasi = {
      args_sizes_get(count, size) { put(count, encoded.length); put(size, encoded.reduce((sum, word) => sum + word.length, 0)); },
      args_get(pointers, at) {
        encoded.forEach((word, i) => {
          put(pointers + 4 * i, at);
          new Uint8Array(memory.buffer).set(word, at);
          at += word.length;
        });
      },
      environ_sizes_get(count, size) { put(count, 0); put(size, 0); },
      fd_write(file, pieces, count, result) {
        let total = 0;
        for (let at = pieces; at < pieces + 8 * count; at += 8) {
          written[file].push(memory.buffer.slice(get(at), get(at) + get(at + 4)));
          total += get(at + 4);
        }
        put(result, total);
      },
      fd_fdstat_get: badFile,
      fd_prestat_get: badFile,
      proc_exit(given) { code = given; throw new Error("exit"); },
    };
    const imports = {};
    for (const { module, name } of WebAssembly.Module.imports(program)) {
      (imports[module] ||= {})[name] = wasi[name] || (() => { throw new Error(`${name} is not in the browser`); });
    }
    const text = (file) => new Blob(written[file]).text();
    try {
      const { exports } = await WebAssembly.instantiate(program, imports);
      memory = exports.memory;
      exports._start();
      postMessage({ output: await text(1) });
    } catch (error) {
      const said = await text(2);
      postMessage({ error: code !== 0 ? said : `The run failed (${said.trim() || error.message}). Try it with \`coterie lab run\`.` });
    }
  };
}

let wasmProgram = null;
async function loadWasm(file) {
  if (!window.WebAssembly || !window.DecompressionStream) throw new Error("This browser cannot run the labs: use a newer one.");
  await new Promise((onload, failed) => {
    const onerror = () => failed(new Error(`${file} could not be loaded: it must lie beside this page.`));
    document.head.append(Object.assign(document.createElement("script"), { src: file, onload, onerror }));
  });
  const text = atob(window.coterieLabs);
  const packed = new Uint8Array(text.length).map((_, i) => text.charCodeAt(i));
  const stream = new Blob([packed]).stream().pipeThrough(new DecompressionStream("gzip"));
  return WebAssembly.compile(await new Response(stream).arrayBuffer());
}

// What the program prints for these arguments; rejected with a message for the reader, or when `signal` aborts.
async function runWasm(file, words, signal) {
  wasmProgram ||= loadWasm(file).catch((error) => { wasmProgram = null; throw error; });
  const program = await wasmProgram;
  signal.throwIfAborted();
  const source = URL.createObjectURL(new Blob([`(${wasmWorker})()`], { type: "text/javascript" }));
  const worker = new Worker(source);
  return new Promise((done, failed) => {
    signal.onabort = () => failed(signal.reason);
    worker.onerror = () => failed(new Error("This browser does not let the page start a worker."));
    worker.onmessage = ({ data }) => ("error" in data ? failed(new Error(data.error)) : done(data.output));
    worker.postMessage({ program, words: ["labs.wasm", ...words] });
  }).finally(() => { worker.terminate(); URL.revokeObjectURL(source); });
}
