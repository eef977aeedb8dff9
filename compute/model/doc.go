// Package model owns the click models: which columns of the embedding rows and
// which dense tensors a model has, its forward pass to the logits of each sample and
// its backward pass to the gradients of both.
//
// A model sees no keys and no tables: it is given the gathered and pooled
// values of every field, and the dense tensors by position. It is a pure
// function of those, of the lane's dropout stream and of nothing else, with the
// same bits on every machine (see compute/layer). A Model keeps the cache of
// its last Forward and is used by one goroutine at a time.
//
//	m, err := model.Build(spec.WithDefaults(), signature)
//	logits := m.Forward(params, model.Input{N: n, Columns: columns, Train: true, Share: share, Stream: stream})
//	loss := layer.WeightedBCE(logits, labels, weights, dLogits, 1/float32(batch))
//	m.Backward(params, dLogits, dParams, dColumns)
//
// Every model is a graph of blocks. block.go lists their types, connect.go checks and joins them, and network.go runs them.
// The built-in models are lists of blocks in zoo.go. A Head (task.go) turns the logits into losses, predictions and metrics.
package model
