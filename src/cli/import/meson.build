cli_sources += files('import_redis.cpp', 'redis_client.cpp', 'redis_source.cpp', 'redis_stream.cpp')
