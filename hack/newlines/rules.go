package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
)

// rule is the message for a line that breaks it.
type rule string

const (
	sideEffect rule = "the header of this if has a side effect: give the statement its own line"
	mixed      rule = "&& is mixed with ||: add brackets, or give a part a name"
)

type finding struct {
	file string
	line int
	rule rule
	// text has the lines that break the rule, without white space. It stays the same when they move.
	text string
}

// check returns all findings of a file. A generated file has none.
func check(name, source string) (found []finding, _ error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(file) {
		return nil, err
	}
	lines := strings.Split(source, "\n")
	lineOf := func(at token.Pos) int { return positions.PositionFor(at, false).Line }
	report := func(broken rule, at, also token.Pos) {
		words := strings.Fields(lines[lineOf(at)-1] + lines[lineOf(also)-1])
		found = append(found, finding{name, lineOf(at), broken, strings.Join(words, "")})
	}
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.IfStmt:
			if hasSideEffect(node) {
				report(sideEffect, node.Init.Pos(), node.Cond.Pos())
			}
		case *ast.BinaryExpr:
			for _, operand := range []ast.Expr{node.X, node.Y} {
				if inner, ok := operand.(*ast.BinaryExpr); ok && node.Op == token.LOR && inner.Op == token.LAND {
					report(mixed, inner.OpPos, node.OpPos)
				}
			}
		}
	}
	return slices.Compact(found), nil
}

// hasSideEffect allows a declaration, and the assignment of a result that the condition tests, as in if a.b, err = f(); err != nil.
func hasSideEffect(header *ast.IfStmt) bool {
	assignment, ok := header.Init.(*ast.AssignStmt)
	if !ok {
		return header.Init != nil
	}
	if assignment.Tok == token.DEFINE {
		return false
	}
	isTested := slices.ContainsFunc(assignment.Lhs, func(target ast.Expr) bool {
		variable, ok := target.(*ast.Ident)
		return ok && reads(header.Cond, variable.Name)
	})
	return !isTested || !takesResult(assignment)
}

// takesResult is true for one call, lookup, type assertion or receive. append only changes its variable.
func takesResult(assignment *ast.AssignStmt) bool {
	if assignment.Tok != token.ASSIGN || len(assignment.Rhs) != 1 {
		return false
	}
	switch value := assignment.Rhs[0].(type) {
	case *ast.CallExpr:
		function, ok := value.Fun.(*ast.Ident)
		return !ok || function.Name != "append"
	case *ast.IndexExpr, *ast.TypeAssertExpr:
		return true
	case *ast.UnaryExpr:
		return value.Op == token.ARROW
	default:
		return false
	}
}

func reads(expression ast.Expr, variable string) (found bool) {
	ast.Inspect(expression, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.SelectorExpr: // a field may be named like the variable
			found = found || reads(node.X, variable)
			return false
		case *ast.Ident:
			found = found || node.Name == variable
		}
		return true
	})
	return found
}
