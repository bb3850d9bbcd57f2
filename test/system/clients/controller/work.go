// The controller in the README of the Kubernetes adapter. controllers.ts runs two of them.
package main

import (
	"context"
	"fmt"
	"os"
)

// sendInvoices appends the start and the end of the term to the file "log".
func sendInvoices(ctx context.Context, token int64) error {
	file, err := os.OpenFile("log", os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	fmt.Fprintln(file, os.Getenv("POD_NAME"), "begins", token)
	<-ctx.Done()
	fmt.Fprintln(file, os.Getenv("POD_NAME"), "ends", token)
	return file.Close()
}
