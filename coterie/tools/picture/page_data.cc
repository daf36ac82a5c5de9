// See page_data.h.
#include "coterie/tools/picture/page_data.h"

#include <algorithm>
#include <concepts>
#include <iterator>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/tools/picture/layout.h"

namespace coterie::picture {

namespace {

class Writer {
 public:
  explicit Writer(const Run& run) : run_(run) {
    for (size_t i = 0; i < run.nodes.size(); ++i) lanes_[run.nodes[i].id] = static_cast<int>(i);
  }

  std::string take() { return std::move(out_); }

  void raw(std::string_view text) { out_ += text; }
  void member(std::string_view name) {
    if (out_.back() != '{') out_ += ",\n";
    fmt::format_to(std::back_inserter(out_), "\"{}\":", name);
  }

  // One line of numbers for each thing.
  template <class Things, class Row>
  void rows(std::string_view name, const Things& things, Row row) {
    member(name);
    out_ += '[';
    for (const auto& thing : things) {
      out_ += out_.back() == '[' ? "[" : ",\n[";
      row(thing);
      out_ += ']';
    }
    out_ += ']';
  }
  // A text stands as its place in the table of texts, given from left to right by every compiler.
  template <class... Fields>
  void numbers(const Fields&... all) {
    (put(all), ...);
  }

  int64_t at(int64_t ns) const { return ns - run_.span.start_ns; }
  int lane(uint32_t node) const {
    const auto found = lanes_.find(node);
    return found == lanes_.end() ? -1 : found->second;
  }
  void texts() {
    member("texts");
    out_ += '[';
    for (size_t i = 0; i < ordered_.size(); ++i) {
      out_ += i == 0 ? "" : ",\n";
      out_ += json_quoted(ordered_[i]);
    }
    out_ += ']';
  }

 private:
  void put(std::string_view text) {
    const auto [found, fresh] = texts_.emplace(readable(text), texts_.size());
    if (fresh) ordered_.push_back(found->first);
    put(found->second);
  }
  template <std::integral Number>
  void put(Number number) {
    if (out_.back() != '[') out_ += ',';
    fmt::format_to(std::back_inserter(out_), "{}", static_cast<int64_t>(number));
  }

  const Run& run_;
  std::string out_;
  std::map<uint32_t, int> lanes_;
  std::map<std::string, size_t> texts_;
  std::vector<std::string> ordered_;
};

void write_operations(Writer& out, const Run& run) {
  const std::vector<size_t>& violated = run.verdict.operations;
  size_t i = 0;
  out.rows("operations", run.operations, [&](const ClientOperation& one) {
    const checker::Operation& operation = one.operation;
    const bool open = operation.outcome == checker::Outcome::unknown;
    const int64_t returned = std::max(operation.called_ns, operation.returned_ns);
    const bool accused = std::binary_search(violated.begin(), violated.end(), i++);
    out.numbers(operation.client, out.lane(one.node), out.at(operation.called_ns),
                open ? int64_t{-1} : out.at(returned), std::to_underlying(operation.outcome),
                call_text(operation), result_text(operation), accused,
                operation.order ? static_cast<int64_t>(*operation.order) : int64_t{-1});
  });
}

void write_messages(Writer& out, const Run& run) {
  out.rows("messages", run.messages, [&](const Message& message) {
    out.numbers(message.number, out.lane(message.from), out.lane(message.to),
                out.at(message.sent_ns), message.ended_ns - message.sent_ns,
                std::to_underlying(message.fate),
                (message.copy ? 1 : 0) | (message.routine ? 2 : 0), message.kind, message.text,
                message.why, message.size_bytes);
  });
  out.rows("disk", run.disk, [&](const DiskWork& work) {
    out.numbers(out.lane(work.node), out.at(work.submitted_ns), work.ended_ns - work.submitted_ns,
                std::to_underlying(work.fate), work.durable, work.text);
  });
}

void write_nodes(Writer& out, const Run& run) {
  out.rows("nodes", run.nodes, [&](const Node& node) { out.numbers(node.id, name_of(node)); });
  out.rows("conditions", run.conditions, [&](const Condition& condition) {
    out.numbers(out.lane(condition.node), std::to_underlying(condition.kind),
                out.at(condition.span.start_ns), out.at(condition.span.end_ns), condition.why);
  });
  out.rows("marks", run.marks, [&](const Mark& mark) {
    out.numbers(out.lane(mark.node), std::to_underlying(mark.kind), out.at(mark.at_ns), mark.text);
  });
  out.rows("standings", run.standings, [&](const Standing& standing) {
    out.numbers(out.lane(standing.node), std::to_underlying(standing.role),
                out.at(standing.span.start_ns), out.at(standing.span.end_ns), standing.term,
                out.lane(standing.leader), standing.text);
  });
  out.rows("commits", run.commits, [&](const Commit& commit) {
    out.numbers(out.lane(commit.node), out.at(commit.at_ns), commit.index);
  });
  out.rows("clocks", run.clocks, [&](const ClockReading& reading) {
    out.numbers(out.lane(reading.node), out.at(reading.at_ns), reading.offset_ns, reading.step);
  });
}

void write_cuts(Writer& out, const Run& run) {
  out.rows("cuts", cuts_of(run), [&](const Cut& cut) {
    out.numbers(out.at(cut.span.start_ns), out.at(cut.span.end_ns), cut.one_way, cut.text);
    for (const size_t gap : cut.gaps) out.numbers(gap);
  });
}

}  // namespace

std::string page_data(const Run& run, const Span& focus) {
  Writer out(run);
  out.raw("{");
  const std::string since =
      run.origin_ns == 0 ? "" : fmt::format(" since {}", time_text(run.origin_ns, 1));
  out.member("time");
  out.raw(json_quoted(readable(run.time) + since));
  out.member("simulated");
  out.raw(run.simulated ? "1" : "0");
  out.rows("spans", std::vector<Span>{run.span, focus},
           [&](const Span& span) { out.numbers(out.at(span.start_ns), out.at(span.end_ns)); });
  out.member("origin");
  out.raw(fmt::format("{}", run.span.start_ns));
  write_nodes(out, run);
  write_operations(out, run);
  write_messages(out, run);
  write_cuts(out, run);
  out.texts();
  out.raw("}");
  return out.take();
}

}  // namespace coterie::picture
