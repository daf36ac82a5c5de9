// The course's model of scaling, and the 50 numbers that it gives (Module 01, section 3.1).
#pragma once

#include <array>
#include <cstddef>
#include <string_view>

namespace coterie::labs::scale {

inline constexpr std::array<int, 5> course_workloads = {100, 500, 1000, 2000, 5000};
inline constexpr std::array<size_t, 5> course_machines = {1, 2, 4, 8, 16};

// simulate_scalability() as it stands there. It distributes nothing: the overhead is assumed. And
// every type that is not "horizontal" to the letter is taken for vertical.
double course_time_s(int workload, std::string_view scaling_type, size_t num_nodes);

// What its Python prints, by workload and machines, to four places.
using CourseTable = std::array<std::array<double, 5>, 5>;
inline constexpr CourseTable course_horizontal_s = {{{1, 0.6, 0.55, 0.825, 1.5625},
                                                     {5, 2.6, 1.55, 1.325, 1.8125},
                                                     {10, 5.1, 2.8, 1.95, 2.125},
                                                     {20, 10.1, 5.3, 3.2, 2.75},
                                                     {50, 25.1, 12.8, 6.95, 4.625}}};
inline constexpr CourseTable course_vertical_s = {{{1, 0.5906, 0.4191, 0.3247, 0.2651},
                                                   {5, 2.9531, 2.0953, 1.6237, 1.3253},
                                                   {10, 5.9062, 4.1906, 3.2473, 2.6507},
                                                   {20, 11.8123, 8.3812, 6.4947, 5.3014},
                                                   {50, 29.5308, 20.953, 16.2367, 13.2535}}};

}  // namespace coterie::labs::scale
