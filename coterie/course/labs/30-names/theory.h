// Formulas for stale addresses and for collisions. The experiments use none of them.
//
// A call fails for certain if its list of instances is from before the crash, and every second time
// if the list has both instances. The lease was renewed within its last third, so what is left of
// it at the crash is uniform between 2L/3 and L.
#pragma once

namespace coterie::labs::discovery {

// Of a client that calls once a second; all times in seconds.
double expect_failing_share(double since_crash, double lease, double time_to_live);
double expect_failed_calls(double lease, double time_to_live);

// The birthday problem: identifiers are drawn from so many `values`.
// The mean number of the first that repeats: 1 + Q(values), by the series in Knuth, "The Art of
// Computer Programming", volume 1, section 1.2.11.3.
double expect_first_collision(double values);
// That `drawn` are not all different, and its inverse: good if they are far fewer than `values`.
double collision_probability(double drawn, double values);
double drawn_for_collision(double probability, double values);

}  // namespace coterie::labs::discovery
