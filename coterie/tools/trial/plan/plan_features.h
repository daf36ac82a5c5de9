// The table of the features of `coterie sim --everything`. A focus, or the mix, draws the cluster and its
// clients. Then each feature that can be added to a finished plan is drawn from a random stream of its own, so
// it is independent of the focus and of the others. A new feature needs only a row: campaigns then draw and count
// it, and a test requires that it meets every other feature, unless an exclusion says why it cannot.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "coterie/tools/trial/plan/plan.h"
#include "coterie/tools/workload/data_shape.h"

namespace coterie::trial {

struct PlanFeature {
  std::string_view name;
  bool (*is_in)(const Plan&);
  double share = 0;  // of the plans to which it is added. 0: only a focus or the mix draws it
  void (*add)(Plan&, Random&) = nullptr;
};

// No plan has a feature of `some` together with one of `others`. Both are names, divided by spaces.
struct Exclusion {
  std::string_view some, others, reason;
};

std::span<const PlanFeature> plan_features();
std::span<const Exclusion> exclusions();
bool exclude_each_other(std::string_view one, std::string_view other);

// The names of the features that a plan has, in alphabetical order.
std::vector<std::string_view> features_of(const Plan& plan);
void draw_features(Plan& plan);

bool evicts_keys(const Plan& plan);
workload::DataShape shape_of(const Plan& plan);

}  // namespace coterie::trial
