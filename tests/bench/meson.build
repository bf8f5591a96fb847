# bench
executable('lean_client', 'lean_client.c', 'lean_conn.c', 'lean_fetch.c', 'lean_produce.c', dependencies: [wire_dep, base_dep, threads_dep])
executable('copy_floor', 'copy_floor.c', dependencies: [wire_dep, base_dep])
executable('delay_relay', 'delay_relay.c', dependencies: [base_dep])
executable('flood_producer', 'flood_producer.c', dependencies: [base_dep, rdkafka_dep])
