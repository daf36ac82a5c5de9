# For programs that send requests to nodes: the client, its retries and circuit breakers, load balancing, the recipes, and the readers of feeds and views.
coterie_module(client DIR client UNITY PUBLIC_AS client USES coterie_resp coterie_tls coterie_guard coterie_balance Boost::json)
coterie_module(guard DIR client/guard UNITY RARE_PATHS PUBLIC_AS guard USES coterie_base TEST_USES rapidcheck)
coterie_module(balance DIR client/balance UNITY RARE_PATHS PUBLIC_AS balance USES coterie_base TEST_USES coterie_sim)
coterie_module(http_client DIR client/http UNITY INTERNAL USES coterie_client)
add_subdirectory(functions)
coterie_module(recipes DIR client/recipes UNITY PUBLIC_AS recipes USES coterie_client coterie_functions coterie_http_client coterie_os)
coterie_module(changes DIR client/changes UNITY PUBLIC_AS changes USES coterie_recipes)
