// Distances on the Earth, the same to the last bit everywhere: sine and its inverse are our own,
// since those of the C library differ from one to the next.
#pragma once

namespace coterie::labs {

struct Place {
  double latitude = 0, longitude = 0;  // degrees, north and east
};

// Along the great circle, on a sphere of 6,371 km.
double great_circle_km(const Place& a, const Place& b);

// The course's distance: Euclid's, in degrees, as if a map were the Earth.
double map_degrees(const Place& a, const Place& b);

}  // namespace coterie::labs
