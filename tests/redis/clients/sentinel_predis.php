<?php
// Predis writes and reads through Sentinel. If its first command is a read, it asks for a replica and checks that server's role.
// usage: php sentinel_predis.php PORT
require 'Predis/Autoloader.php';
Predis\Autoloader::register();

function connect(string $port): Predis\Client {
  $client = new Predis\Client(["tcp://127.0.0.1:$port?timeout=60"], ['replication' => 'sentinel', 'service' => 'mymaster']);
  $client->getConnection()->setRetryLimit(0);
  return $client;
}

connect($argv[1])->set('k', $argv[1]);
exit(connect($argv[1])->get('k') === $argv[1] ? 0 : 1);
