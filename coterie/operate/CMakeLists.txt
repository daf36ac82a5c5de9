# What an operator runs beside the server: backups, standbys, imports, exports and certificates.
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET GLOBAL libcurl)
coterie_module(object_store DIR operate/object_store UNITY USES coterie_os coterie_hashing Boost::json OpenSSL::Crypto PkgConfig::CURL)
coterie_module(failover DIR operate/failover USES coterie_client)
coterie_module(backup DIR operate/backup UNITY HEADERS node USES coterie_os coterie_host coterie_net coterie_compression coterie_client coterie_object_store
               coterie_encryption coterie_failover coterie_shard TEST_USES node_cluster)
pkg_check_modules(UNPACKERS REQUIRED IMPORTED_TARGET GLOBAL liblz4 libzstd)
coterie_module(import DIR operate/import UNITY HEADERS state USES coterie_os coterie_client coterie_failover coterie_resp coterie_state PkgConfig::UNPACKERS)
coterie_module(standby DIR operate/standby UNITY HEADERS node USES coterie_backup coterie_import coterie_undo TEST_USES node_cluster)
coterie_module(undo DIR operate/undo UNITY HEADERS node USES coterie_backup coterie_import)
coterie_module(certs DIR operate/certs UNITY NO_CATCH USES coterie_os coterie_tls)
coterie_module(export DIR operate/export UNITY USES coterie_os coterie_client coterie_failover coterie_import coterie_state)
