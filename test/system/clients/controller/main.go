package main

import (
	"context"
	"errors"
	"log"
	"os"

	"sigs.k8s.io/controller-runtime/pkg/client/config"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/manager/signals"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"holdfast"
	"holdfast/kubernetes"
)

func main() {
	client, err := holdfast.New(holdfast.Config{}) // Reads HOLDFAST_HTTP and the credentials from the environment.
	check(err)
	lock, err := kubernetes.New(client, kubernetes.Config{Name: "elections/invoices", Identity: os.Getenv("POD_NAME")})
	check(err)
	mgr, err := manager.New(config.GetConfigOrDie(), manager.Options{
		LeaderElection:                      true,
		LeaderElectionID:                    "invoices",
		LeaderElectionResourceLockInterface: lock,
		LeaderElectionReleaseOnCancel:       true,
		Metrics:                             server.Options{BindAddress: "0"},
		// A loss cancels all runnables at once, and not in the order of a graceful shutdown.
		BaseContext: func() context.Context { return lock.Context(context.Background()) },
	})
	check(err)
	check(mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		token, err := lock.Token() // A reconciler can call this too.
		if err != nil {
			return err
		}
		return sendInvoices(ctx, token)
	})))
	err = mgr.Start(lock.Context(signals.SetupSignalHandler())) // A loss stops the manager.
	check(errors.Join(lock.Err(), err))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
