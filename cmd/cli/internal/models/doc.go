// Package models has the commands that read trained models and data without training, such as
// predict, evaluate, recommend, diagnose and export.
package models
