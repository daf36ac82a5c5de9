// How often a message is overtaken by a chain of two others, when all three delays are independent
// and uniform from 0 to the same bound.
#pragma once

namespace coterie::labs::models {

// `pause` lies between the two, in units of the bound. X + pause + Y < Z says that X + Y + (1 - Z),
// a sum of three uniform numbers, is below s = 1 - pause, which has the probability s^3 / 3! (Irwin
// 1927, Hall 1927).
constexpr double overtaken(double pause) {
  const double s = pause < 1 ? 1 - pause : 0;
  return s * s * s / 6;
}

}  // namespace coterie::labs::models
