// See calm_check.h.
#include "coterie/tools/trial/cluster/calm_check.h"

#include <algorithm>
#include <utility>

#include "coterie/tools/workload/conversation.h"

namespace coterie::trial {

class CalmCheck::Tap final : public Wiretap {
 public:
  Tap(CalmCheck& check, std::unique_ptr<Wiretap> next) : check_(check), next_(std::move(next)) {}

  void sent(const std::vector<std::string>& words) override { next_->sent(words); }
  void arrived(Index applied) override { next_->arrived(applied); }
  void pushed(const resp::Value& value) override { next_->pushed(value); }
  void answered(const resp::Value& value) override {
    next_->answered(value);
    std::string& surprise = check_.seen_.surprise;
    if (!check_.holds() || !surprise.empty()) return;
    if (!value.is_error() || value.text.starts_with("OOM")) return;
    if (workload::says_not_executed(value.text) || value.text.starts_with("UNKNOWN"))
      surprise = "without any fault, a client is answered: " + value.text;
  }

 private:
  CalmCheck& check_;
  const std::unique_ptr<Wiretap> next_;
};

CalmCheck::CalmCheck(const Plan& plan, Seen& seen, const TieredNodes& tiered)
    : plan_(plan),
      seen_(seen),
      tiered_(tiered),
      is_calm_((plan.calm || plan.shards > 0) && plan.faults.empty() && !plan.ambushes &&
               !plan.zones && !plan.changes_members()) {}

std::unique_ptr<Wiretap> CalmCheck::tap(std::unique_ptr<Wiretap> next) {
  if (!is_calm_) return next;
  return std::make_unique<Tap>(*this, std::move(next));
}

std::optional<std::string> CalmCheck::unanswered() const {
  const bool hurried = std::ranges::any_of(
      plan_.clients, [](const auto& client) { return client.second.hurry_permille != 0; });
  if (!holds() || hurried || seen_.unknown == 0) return {};
  return "without any fault, a client gets no answer in time";
}

}  // namespace coterie::trial
