// A node for `coterie exercise`: messages, timers and durable state over standard input and output.
//
// Handlers run one at a time, and no time passes while they do. Use Now, After and Random; do not
// sleep or start goroutines. Go ranges over a map in a random order: sort the keys where the order
// shows in messages, or runs will not repeat. fmt.Println goes to standard error: see --log.
package main

import (
	"bufio"
	"encoding/json"
	"math/rand"
	"os"
	"sort"
)

// Codes of errors. All but Maybe promise that the request has had no effect, and will have none.
const Maybe, NotSupported, Unavailable, NoSuchKey, PreconditionFailed = 0, 10, 11, 20, 22

type Body map[string]any

type Message struct {
	Src  string
	Body Body
}

// As converts a field: As[int](body["delta"]), As[[]string](body["keys"]). A missing one is zero.
func As[T any](field any) (value T) {
	text, err := json.Marshal(field)
	must(err)
	must(json.Unmarshal(text, &value))
	return value
}

type Node struct {
	ID           string
	Nodes, Peers []string
	Stored       Body  // what was durable when this process started
	Now          int64 // ms since this process started
	Wall         int64 // ms since 1970; may jump either way
	Random       *rand.Rand

	in       *json.Decoder
	out      *bufio.Writer
	step     int64
	lastID   int64
	handlers map[string]func(Message)
	calls    map[int64]func(Message)
	timers   []nodeTimer // the earliest first
}

type nodeTimer struct {
	at     int64
	action func()
}

func NewNode() *Node {
	n := &Node{in: json.NewDecoder(os.Stdin), out: bufio.NewWriter(os.Stdout),
		handlers: map[string]func(Message){}, calls: map[int64]func(Message){}}
	os.Stdout = os.Stderr
	first := n.read().Body
	n.ID, n.Nodes, n.Stored = As[string](first["node_id"]), As[[]string](first["node_ids"]), As[Body](first["stored"])
	for _, other := range n.Nodes {
		if other != n.ID {
			n.Peers = append(n.Peers, other)
		}
	}
	// Each start counts from another number, or a late reply could meet the wrong call.
	n.lastID = As[int64](first["seed"])
	n.Random = rand.New(rand.NewSource(n.lastID))
	return n
}

func (n *Node) On(kind string, handler func(Message)) { n.handlers[kind] = handler }

func (n *Node) Send(dest, kind string, fields Body) {
	n.print(Body{"dest": dest, "body": fields.with("type", kind)})
}

// Call sends once. onReply gets the first reply, which may be an error, or may never come.
func (n *Node) Call(dest, kind string, fields Body, onReply func(Message)) {
	n.lastID++
	n.calls[n.lastID] = onReply
	n.Send(dest, kind, fields.with("msg_id", n.lastID))
}

func (n *Node) Reply(request Message, fields Body) {
	n.Send(request.Src, As[string](request.Body["type"])+"_ok", fields.with("in_reply_to", request.Body["msg_id"]))
}

func (n *Node) Fail(request Message, code int, text string) {
	n.Send(request.Src, "error", Body{"in_reply_to": request.Body["msg_id"], "code": code, "text": text})
}

// Store makes all of them durable at once. Nil removes one.
func (n *Node) Store(values Body) { n.print(Body{"store": values}) }

// Note shows the text in the picture of the run.
func (n *Node) Note(text string) { n.print(Body{"note": text}) }

func (n *Node) After(ms int64, action func()) {
	if ms < 1 {
		ms = 1
	}
	n.timers = append(n.timers, nodeTimer{n.Now + ms, action})
	sort.SliceStable(n.timers, func(a, b int) bool { return n.timers[a].at < n.timers[b].at })
}

func (n *Node) Every(ms int64, action func()) {
	n.After(ms, action)
	n.After(ms, func() { n.Every(ms, action) })
}

func (n *Node) Run() {
	for n.done(); n.in.More(); n.done() {
		message := n.read()
		for len(n.timers) > 0 && n.timers[0].at <= n.Now {
			due := n.timers[0]
			n.timers = n.timers[1:]
			due.action()
		}
		if message.Body != nil {
			n.receive(message)
		}
	}
}

func (n *Node) receive(message Message) {
	kind := As[string](message.Body["type"])
	if field, isReply := message.Body["in_reply_to"]; isReply {
		id := As[int64](field)
		if onReply := n.calls[id]; onReply != nil {
			delete(n.calls, id)
			onReply(message)
		}
	} else if handler := n.handlers[kind]; handler != nil {
		handler(message)
	} else {
		panic("no handler for messages of type " + kind)
	}
}

func (n *Node) read() Message {
	var line struct {
		Message
		Step, Now, Wall int64
	}
	must(n.in.Decode(&line))
	n.step, n.Now, n.Wall = line.Step, line.Now, line.Wall
	return line.Message
}

func (n *Node) done() {
	line := Body{"done": n.step}
	if len(n.timers) > 0 {
		line["wake"] = n.timers[0].at
	}
	n.print(line)
	must(n.out.Flush())
}

func (n *Node) print(line Body) { must(json.NewEncoder(n.out).Encode(line)) }

func (body Body) with(name string, value any) Body {
	more := Body{}
	for key, field := range body {
		more[key] = field
	}
	more[name] = value
	return more
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
