test('services', executable('test_services', 'consensus_test.cpp', 'forwarding_test.cpp', 'presence_test.cpp',
                            'raft_message_test.cpp', 'service_test.cpp',
                            dependencies: [services_dep, test_dep]),
     suite: 'unit')
