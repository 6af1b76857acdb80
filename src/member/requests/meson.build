member_sources += files('changes.cpp', 'proposals.cpp', 'reads.cpp', 'requests.cpp')
