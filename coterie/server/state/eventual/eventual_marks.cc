// See eventual_marks.h.
#include "coterie/server/state/eventual/eventual_marks.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/eventual_write.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

EventualMark& EventualMarks::use(NodeId node, uint64_t stream) {
  EventualMark used{node, stream};
  for (const EventualMark& mark : marks) {
    if (mark.node != node) continue;
    used.failed = mark.failed;
    if (mark.stream == stream) used.applied = mark.applied;
  }
  const auto of_node = [&](const EventualMark& mark) { return mark.node == node; };
  std::erase_if(marks, [&](const EventualMark& m) { return of_node(m) && m.stream == stream; });
  if (static_cast<size_t>(std::ranges::count_if(marks, of_node)) >= marks_of_a_node_max)
    marks.erase(std::ranges::find_if(marks, of_node));
  if (marks.size() >= marks_max) marks.erase(marks.begin());
  return marks.emplace_back(used);
}

void EventualMarks::add_failure(EventualFailure failure) {
  for (std::string* text : {&failure.user, &failure.command, &failure.key, &failure.error})
    *text = text->substr(0, EventualFailure::text_bytes_max);
  if (failures.size() >= failures_max) failures.erase(failures.begin());
  failures.push_back(std::make_shared<const EventualFailure>(std::move(failure)));
}

void EventualProgress::store(StateData& state) const {
  EventualMarks table = state.eventual != nullptr ? *state.eventual : EventualMarks();
  EventualMark& mark = table.use(node, stream);
  mark.applied = applied;
  mark.failed += failures.size();
  for (EventualFailure failure : failures) {
    failure.node = node;
    failure.stream = stream;
    failure.applied_ms = state.now_ms;
    table.add_failure(std::move(failure));
  }
  state.eventual = std::make_shared<const EventualMarks>(std::move(table));
}

std::vector<std::string> EventualProgress::arguments() const {
  std::vector<std::string> args{std::to_string(node.value), std::to_string(stream),
                                std::to_string(applied)};
  for (const EventualFailure& failure : failures) {
    args.insert(args.end(), {std::to_string(failure.number), std::to_string(failure.accepted_ms),
                             std::to_string(failure.db)});
    for (const std::string* text : {&failure.user, &failure.command, &failure.key, &failure.error})
      args.push_back(text->substr(0, EventualFailure::text_bytes_max));
  }
  return args;
}

bool EventualProgress::read(std::span<const std::string_view> args) {
  constexpr size_t words_of_a_failure = 7;
  if (args.size() % words_of_a_failure != 1 || !parse_unsigned(args[0], applied)) return false;
  for (args = args.subspan(1); !args.empty(); args = args.subspan(words_of_a_failure)) {
    EventualFailure& failure = failures.emplace_back();
    const auto accepted_ms = parse_integer(args[1]), db = parse_integer(args[2]);
    if (!parse_unsigned(args[0], failure.number) || !accepted_ms || !db) return false;
    failure.accepted_ms = *accepted_ms;
    failure.db = static_cast<uint8_t>(*db);
    failure.user = args[3];
    failure.command = args[4];
    failure.key = args[5];
    failure.error = args[6];
  }
  return true;
}

uint64_t eventual_applied(const StateData& state, NodeId node, uint64_t stream) {
  if (state.eventual == nullptr) return 0;
  const std::vector<EventualMark>& marks = state.eventual->marks;
  const auto found = std::find_if(marks.rbegin(), marks.rend(), [&](const EventualMark& mark) {
    return mark.node == node && mark.stream == stream;
  });
  return found == marks.rend() ? 0 : found->applied;
}

uint64_t eventual_failed(const StateData& state, NodeId node) {
  if (state.eventual == nullptr) return 0;
  const std::vector<EventualMark>& marks = state.eventual->marks;
  const auto found = std::find_if(marks.rbegin(), marks.rend(),
                                  [&](const EventualMark& mark) { return mark.node == node; });
  return found == marks.rend() ? 0 : found->failed;
}

void write_eventual_marks(const StateData& state, snapshot::FrameWriter& frame) {
  if (state.eventual == nullptr) return;
  frame.begin(snapshot::FrameKind::eventual_marks);
  frame.put(static_cast<uint32_t>(state.eventual->marks.size()));
  for (const EventualMark& mark : state.eventual->marks) {
    for (const uint64_t field : {mark.node.value, mark.stream, mark.applied, mark.failed})
      frame.put(field);
  }
  for (const auto& failure : state.eventual->failures) {
    for (const uint64_t field : {failure->node.value, failure->stream, failure->number})
      frame.put(field);
    frame.put(failure->accepted_ms);
    frame.put(failure->applied_ms);
    frame.put(failure->db);
    for (const std::string* text :
         {&failure->user, &failure->command, &failure->key, &failure->error})
      frame.put_bytes(*text);
  }
  frame.end();
}

bool read_eventual_marks(StateData& state, snapshot::FrameReader& in) {
  const auto count = in.get<uint32_t>();
  if (state.eventual != nullptr || count > EventualMarks::marks_max) return false;
  EventualMarks table;
  table.marks.resize(count);
  for (EventualMark& mark : table.marks) {
    for (uint64_t* field : {&mark.node.value, &mark.stream, &mark.applied, &mark.failed})
      *field = in.get<uint64_t>();
  }
  while (in.ok() && !in.at_end()) {
    EventualFailure failure;
    for (uint64_t* field : {&failure.node.value, &failure.stream, &failure.number})
      *field = in.get<uint64_t>();
    failure.accepted_ms = in.get<int64_t>();
    failure.applied_ms = in.get<int64_t>();
    failure.db = in.get<uint8_t>();
    for (std::string* text : {&failure.user, &failure.command, &failure.key, &failure.error})
      *text = in.get_bytes();
    table.add_failure(std::move(failure));
  }
  state.eventual = std::make_shared<const EventualMarks>(std::move(table));
  return in.ok();
}

void add_eventual_marks_to(Digest& digest, const StateData& state) {
  if (state.eventual == nullptr) return;
  PayloadBuilder bytes;
  snapshot::FrameWriter frame(bytes);
  write_eventual_marks(state, frame);
  digest.add(bytes.view());
}

}  // namespace coterie::state
