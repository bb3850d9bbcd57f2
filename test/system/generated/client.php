<?php
// Uses the generated PHP client. Generated.test.ts compares the output.
use OpenAPI\Client\{Api, ApiException, Configuration, Model};

require "GuzzleHttp/autoload.php";
spl_autoload_register(function ($class) {
    $file = "lib/" . strtr(substr($class, strlen("OpenAPI\\Client\\")), "\\", "/") . ".php";
    if (is_file($file)) require $file;
});

[, $address, $name] = $argv;
$config = (new Configuration)->setHost("http://$address");
[$locks, $sessions] = [new Api\LocksApi(null, $config), new Api\SessionsApi(null, $config)];
$acquire = fn ($fields) => $locks->locksAcquireNamed(new Model\LocksAcquireNamedRequest(["name" => $name] + $fields));
$renew = fn ($grant) => $sessions->sessionsRenewGiven(new Model\Renewal(["session" => $grant->getSession()]));

function problem($call)
{
    try {
        $call();
    } catch (ApiException $error) {
        echo $error->getResponseObject()->getType(), "\n";
    }
}

$first = $acquire(["ttl_ms" => 60000]);
echo "granted {$first->getToken()}\n", "holder {$locks->locksGetNamed($name)->getHolders()[0]->getToken()}\n";
problem(fn () => $acquire(["ttl_ms" => 60000]));
problem(fn () => $acquire(["ttl_ms" => 60000, "mode" => "shared", "wait_ms" => 1]));
$waiter = $acquire(["ttl_ms" => 60000, "wait_ms" => 60000, "poll_ms" => 1000]);
if ($waiter->getWaiting() && $waiter->getToken() === null) echo "waiting {$waiter->getPosition()}\n";
echo "renewed {$renew($first)->getTtlMs()}\n";
$release = ["name" => $name, "session" => $first->getSession(), "token" => $first->getToken()];
$locks->locksReleaseNamed(new Model\ReleaseNamed($release));
$second = $acquire(["session" => $waiter->getSession(), "wait_ms" => 60000, "poll_ms" => 1000]);
echo "granted {$second->getToken()}\n";
$sessions->sessionsEndGiven(new Model\Session(["session" => $second->getSession()]));
problem(fn () => $renew($second));
