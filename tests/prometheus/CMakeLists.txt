# The alerts and the dashboard, against Debian's Prometheus.
coterie_tier(engines)
coterie_python_test(engines.prometheus ${CMAKE_CURRENT_SOURCE_DIR}/test_alerts.py)
set_tests_properties(engines.prometheus PROPERTIES TIMEOUT 600 SKIP_RETURN_CODE 77
  ENVIRONMENT "COTERIE_DISK_SHIM=$<TARGET_FILE:disk_shim>")
