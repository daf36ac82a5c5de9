// See lone_feed.h.
#include "coterie/tools/trial/lone/lone_feed.h"

#include "coterie/base/random.h"
#include "coterie/tools/trial/changes/mirror.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/checks/judged_state.h"
#include "coterie/tools/trial/lone/drawn_requests.h"

namespace coterie::trial::lone {

namespace {

class FeedRun {
 public:
  explicit FeedRun(uint64_t seed) : random_(seed) {}

  Wrong run() {
    constexpr uint64_t bytes_that_double_work = 24 << 10;
    write({"FEED", "CREATE", "feed", "PREFIX", "", "WHOLE", random_.chance(0.7) ? "0" : "200"});
    Wrong wrong = load_view();
    for (uint64_t work = 0; work < 30 * bytes_that_double_work && !wrong;
         work += bytes_that_double_work + 2 * bytes_of_keys_) {
      for (int entries = 0; entries < 8; ++entries) apply_some();
      wrong = follow();
      if (!wrong && (mirror_.was_reset() || !mirror_.unknown().empty() || random_.chance(0.05)))
        wrong = load_view();
      if (!wrong) wrong = compare();
    }
    return wrong.transform([](const std::string& how) { return "the reader of a feed " + how; });
  }

 private:
  resp::Value write(const Words& words) {
    return as_received(execute(state_, request_of(words)).replies.back().reply.view());
  }

  resp::Value read(const Words& words) const { return value_from(state_, 0, words); }

  void apply_some() {
    const std::string request = requests_.next();
    state::ApplyEffects effects;
    state_.apply(entry_for(state_, first_ms, {&request, 1}), effects);
  }

  // The keys change between its opening and its scan.
  Wrong load_view() {
    const resp::Value view = write({"VIEW", "OPEN", "FEED", "feed"});
    const std::string id = field_named(view, "id"), parts = std::to_string(1 + random_.below(3));
    position_ = field_named(view, "position");
    const MirroredKeys frozen = present_keys();
    for (int i = 0; i < 4; ++i) apply_some();
    mirror_ = {};
    for (std::string part = "0"; part < parts; ++part[0]) {
      std::string cursor = "0";
      do {
        const resp::Value page =
            read({"VIEW", "SCAN", id, cursor, "PART", part, parts, "COUNT", "3"});
        if (page.is_error()) return "cannot scan its view: " + page.text;
        cursor = page.elements.at(0).text;
        for (const resp::Value& record : page.elements.at(1).elements) {
          if (auto wrong = mirror_.add_record(record)) return wrong;
        }
      } while (cursor != "0");
    }
    write({"VIEW", "CLOSE", id});
    if (auto wrong = difference_between(mirror_.keys(), frozen))
      return "loads a view, and " + *wrong;
    return follow();
  }

  Wrong follow() {
    for (bool has_more = true; has_more;) {
      const resp::Value page = read({"FEED", "READ", "feed", position_, "COUNT", "5"});
      if (page.is_error()) return "is answered " + page.text;
      position_ = page.elements.at(0).text;
      has_more = page.elements.at(1).integer > 0;
      for (const resp::Value& entry : page.elements.at(2).elements) {
        if (auto wrong = mirror_.apply_entry(entry.elements.at(1))) return wrong;
      }
    }
    return {};
  }

  MirroredKeys present_keys() {
    bytes_of_keys_ = 0;
    visit_records(state_, [&](uint8_t, const state::Record& record) {
      if (record.key() != "feed") bytes_of_keys_ += record.value.content_bytes();
    });
    return read_keys(state_, 0, {""});
  }

  Wrong compare() {
    if (mirror_.was_reset()) return {};
    MirroredKeys keys = present_keys();
    for (const std::string& key : mirror_.unknown()) keys.erase(key);
    return difference_between(mirror_.keys(), keys);
  }

  Random random_;
  DrawnRequests requests_{random_.next()};
  state::State state_ = opened_state(first_ms);
  Mirror mirror_;
  std::string position_;
  uint64_t bytes_of_keys_ = 0;
};

}  // namespace

Wrong wrong_feed(uint64_t seed) { return FeedRun(seed).run(); }

}  // namespace coterie::trial::lone
