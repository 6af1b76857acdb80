test('agreement_rules', executable('test_agreement_rules', 'scenarios_test.cpp', dependencies: [agreement_dep, test_dep]),
  suite: ['unit', 'main'])
