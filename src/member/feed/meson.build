member_sources += files('subscriber.cpp', 'subscriber_index.cpp', 'subscriptions.cpp')
