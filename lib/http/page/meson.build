# The browser gets these files as they are.
page_files = ''
foreach name : ['page.html', 'page.css', 'page.js', 'console.css', 'console.js', 'address.js', 'arguments.js', 'calls.js',
    'catalog.js', 'commands.js', 'elements.js', 'grid.js', 'json.js', 'queries.js', 'requests.js', 'results.js', 'rows.js',
    'schema.js', 'sql.js', 'tables.js', 'types.js', 'activity.js', 'answers.js', 'background.js', 'listings.js',
    'spelling.js', 'values.js']
  page_files += '{"' + name + '", R"___(' + import('fs').read('web' / name) + ')___"},\n'
endforeach
http_page = configure_file(input: 'page_text.hpp.in', output: 'page_text.hpp', configuration: {'files': page_files})
http_sources += files('activity.cpp', 'console.cpp', 'declarations.cpp', 'page.cpp', 'timeline.cpp')
