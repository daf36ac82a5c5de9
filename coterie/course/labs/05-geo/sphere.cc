// See sphere.h.
#include "coterie/course/labs/05-geo/sphere.h"

#include <cmath>

namespace coterie::labs {

namespace {

constexpr double pi = 3.14159265358979323846;
constexpr double earth_radius_km = 6371;

// Taylor's series, for |x| <= pi / 2 right to the last places.
double small_sine(double x) {
  double term = x, sum = x;
  for (int k = 2; k <= 24; k += 2) {
    term *= -x * x / (k * (k + 1));
    sum += term;
  }
  return sum;
}

double sine_of_degrees(double degrees) {
  double turned = degrees - 360 * std::floor(degrees / 360 + 0.5);  // -180 to 180
  if (turned > 90) turned = 180 - turned;
  if (turned < -90) turned = -180 - turned;
  return small_sine(turned * pi / 180);
}

double cosine_of_degrees(double degrees) { return sine_of_degrees(degrees + 90); }

// For 0 <= y <= 1; Newton's method, and the complement where the sine is flat.
double arcsine(double y) {
  if (y > 0.7072) return pi / 2 - arcsine(std::sqrt(std::fmax(0, 1 - y * y)));
  double x = y;
  for (int i = 0; i < 6; ++i) x -= (small_sine(x) - y) / small_sine(pi / 2 - x);
  return x;
}

}  // namespace

double great_circle_km(const Place& a, const Place& b) {
  const auto x = [](const Place& p) {
    return cosine_of_degrees(p.latitude) * cosine_of_degrees(p.longitude);
  };
  const auto y = [](const Place& p) {
    return cosine_of_degrees(p.latitude) * sine_of_degrees(p.longitude);
  };
  const auto z = [](const Place& p) { return sine_of_degrees(p.latitude); };
  const double dx = x(a) - x(b), dy = y(a) - y(b), dz = z(a) - z(b);
  // Half the straight way through the Earth is the sine of half the angle.
  const double half_chord = std::sqrt(dx * dx + dy * dy + dz * dz) / 2;
  return 2 * earth_radius_km * arcsine(std::fmin(1, half_chord));
}

double map_degrees(const Place& a, const Place& b) {
  const double up = a.latitude - b.latitude, across = a.longitude - b.longitude;
  return std::sqrt(up * up + across * across);
}

}  // namespace coterie::labs
