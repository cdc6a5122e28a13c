using System.Collections.Immutable;
using System.Globalization;
using Graft.Sqlite;

namespace Graft.Swarm;

/// <summary>A model of the contents of the <see cref="ModelStep.Schema"/> tables that doesn't use SQLite.</summary>
internal sealed record ModelState
{
    private const string Error = "an error";
    private const string Done = "done";

    private ImmutableSortedDictionary<long, long> Registers { get; init; } =
        Enumerable.Range(1, ModelStep.Registers).ToImmutableSortedDictionary(static id => (long)id, static _ => 0L);

    private long Counter { get; init; }

    private ImmutableSortedSet<long> Parents { get; init; } = [];

    private ImmutableSortedDictionary<long, (long Parent, long Name)> Children { get; init; } =
        ImmutableSortedDictionary<long, (long Parent, long Name)>.Empty;

    /// <summary>The row counts of the tables that are created and dropped during a run.</summary>
    private ImmutableSortedDictionary<long, long> Spares { get; init; } = ImmutableSortedDictionary<long, long>.Empty;

    /// <summary>The state at the last savepoint.</summary>
    private ModelState? Saved { get; init; }

    /// <summary>Runs statements and compares the model's results with those that a client received.</summary>
    /// <param name="steps">The statements and their observed results.</param>
    /// <param name="wrong">Describes the first wrong result and the expected one; null if all are correct.</param>
    /// <returns>The state after the statements.</returns>
    internal ModelState Run(IEnumerable<(ModelStep Step, SqlResult Answer)> steps, out string? wrong)
    {
        ModelState state = this;
        wrong = null;
        bool followsFailure = false;
        foreach ((ModelStep step, SqlResult answer) in steps)
        {
            // Rule set 8 refuses a drop after a failure in the same request or call, whose first item is 0.
            followsFailure &= answer.Item > 0;
            if (
                followsFailure
                && step.Kind == StepKind.DropSpare
                && (answer as SqlFailure)?.Message == SqlErrors.DropAfterFailure
            )
            {
                continue;
            }

            followsFailure |= answer is SqlFailure;
            (state, string expected) = state.Run(step, IdIn(answer));
            string actual = Show(step, answer);
            if (actual != expected)
            {
                wrong = $"'{step}' returned '{actual}', but '{expected}' was expected";
                return state;
            }
        }

        // Savepoints don't outlive their transaction.
        return state with
        {
            Saved = null,
        };
    }

    private static long IdIn(SqlResult answer) => (answer as SqlChange)?.LastRowId ?? 0;

    private static string Show(ModelStep step, SqlResult answer) =>
        answer switch
        {
            SqlFailure => Error,
            SqlRows rows => string.Join(
                ", ",
                Enumerable.Range(0, rows.Count).Select(row => string.Join('|', rows[row].ToArray()))
            ),
            SqlChange change when step.IsInsert => Row(change.LastRowId),
            SqlChange change when step.Kind is StepKind.WriteRegister or StepKind.DropLastChild => Changed(
                change.RowsAffected
            ),
            _ => Done,
        };

    private static string Row(long id) => string.Create(CultureInfo.InvariantCulture, $"row {id}");

    private static string Changed(long rows) => string.Create(CultureInfo.InvariantCulture, $"{rows} changed");

    private static string Text(long value) => value.ToString(CultureInfo.InvariantCulture);

    // The database may choose any unused rowid for a new row.
    private (ModelState State, string Answer) Run(ModelStep step, long id)
    {
        (long one, long two) = (step.One, step.Two);
        switch (step.Kind)
        {
            case StepKind.ReadRegister:
                return (this, Text(Registers[one]));
            case StepKind.WriteRegister:
                return (this with { Registers = Registers.SetItem(one, two) }, Changed(1));
            case StepKind.Count:
                return (this with { Counter = Counter + 1 }, Text(Counter + 1));
            case StepKind.AddParent:
                return id > 0 && !Parents.Contains(id)
                    ? (this with { Parents = Parents.Add(id) }, Row(id))
                    : (this, "an unused rowid");
            case StepKind.AddChild or StepKind.ReplaceChild when !Parents.Contains(one):
                return (this, Error);
            case StepKind.AddChild or StepKind.ReplaceChild:
                return id > 0 && !Children.ContainsKey(id)
                    ? (this with { Children = Children.Add(id, (one, two)) }, Row(id))
                    : (this, "an unused rowid");
            case StepKind.DropLastChild:
                return Children.IsEmpty
                    ? (this, Changed(0))
                    : (this with { Children = Children.Remove(Children.Keys.Last()) }, Changed(1));
            case StepKind.ReadParents:
                return (this, $"{Text(Parents.Count)}|{Total(Parents)}");
            case StepKind.ReadChildren:
                return (
                    this,
                    string.Join(
                        ", ",
                        from child in Children
                        where child.Value.Parent == one
                        select $"{Text(child.Key)}|{Text(child.Value.Name)}"
                    )
                );
            case StepKind.ReadAllChildren:
                return (this, $"{Text(Children.Count)}|{Total(Children.Values.Select(static child => child.Name))}");
            case StepKind.CreateSpare:
                return (Spares.ContainsKey(one) ? this : this with { Spares = Spares.Add(one, 0) }, Done);
            case StepKind.DropSpare:
                return (this with { Spares = Spares.Remove(one) }, Done);
            case StepKind.FillSpare or StepKind.ReadSpare when !Spares.ContainsKey(one):
                return (this, Error);
            case StepKind.FillSpare:
                return (this with { Spares = Spares.SetItem(one, Spares[one] + 1) }, Done);
            case StepKind.ReadSpare:
                return (this, Text(Spares[one]));
            case StepKind.Savepoint:
                return (this with { Saved = this }, Done);
            case StepKind.RollBackTo:
                return (Saved is null ? this : Saved with { Saved = Saved }, Saved is null ? Error : Done);
            default:
                return (Saved is null ? this : this with { Saved = Saved.Saved }, Saved is null ? Error : Done);
        }
    }

    private static string Total(IEnumerable<long> values) =>
        ((double)values.Sum()).ToString("R", CultureInfo.InvariantCulture);
}
