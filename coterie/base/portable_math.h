// Elementary functions that give the same bits on every machine, for what replicas must agree on:
// distances of GEO, `math` and `^` of scripts. Those of libm differ in the last place between
// versions and processors. These use only what IEEE 754 defines exactly: + - * /, the square root,
// and scaling by powers of two.
//
// Results are within one unit in the last place of the true value and nearly always the nearest
// double; they are exact where a double can hold them: pow(2, 53), log10(1000). Zeros and
// infinities are treated as C says (annex F). Every NaN that is returned is the positive quiet one.
//
// The bits are format: entries of the log depend on them. Likewise the runs that seeds stand for
// depend on the less accurate functions of random.h.
#pragma once

namespace coterie::portable {

double sin(double x);
double cos(double x);
double tan(double x);
double asin(double x);
double acos(double x);
double atan(double x);
double atan2(double y, double x);

double exp(double x);
double log(double x);
double log10(double x);
double pow(double x, double y);

double sinh(double x);
double cosh(double x);
double tanh(double x);

}  // namespace coterie::portable
