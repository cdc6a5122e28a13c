using Graft.Sqlite;

namespace Graft.Data;

/// <summary>A statement with its parameter values.</summary>
/// <param name="Text">The statement.</param>
/// <param name="Values">The parameter values.</param>
internal sealed record BoundStatement(StatementText Text, IReadOnlyList<SqlParameter> Values)
{
    /// <summary>The statement's index in its command.</summary>
    internal int Index { get; private init; }

    /// <summary>The command's index in its batch.</summary>
    internal int Command { get; private init; }

    /// <summary>The number of rows that the statement must change, or null for any number.</summary>
    internal int? ExpectedRowCount { get; private init; }

    /// <summary>The counter of rows changed by the statement's command, or null if no count is needed.</summary>
    internal ChangedRows? Changed { get; private init; }

    /// <summary>Binds parameter values to each statement of a command.</summary>
    /// <param name="statements">The statements from <see cref="StatementText.Split"/>.</param>
    /// <param name="parameters">The command's parameters.</param>
    /// <param name="expected">The number of rows that each statement must change.</param>
    /// <param name="command">The command's index in its batch.</param>
    /// <param name="changed">Counts the rows that the command changes.</param>
    /// <exception cref="InvalidOperationException">A parameter is missing or ambiguous.</exception>
    internal static BoundStatement[] BindAll(
        IReadOnlyList<StatementText> statements,
        GraftParameterCollection? parameters,
        IReadOnlyList<int?>? expected = null,
        int command = 0,
        ChangedRows? changed = null
    )
    {
        ParameterNames names = new(parameters);
        var bound = new BoundStatement[statements.Count];
        for (int index = 0; index < bound.Length; index++)
        {
            bound[index] = Bind(statements[index], names) with
            {
                Index = index,
                Command = command,
                Changed = changed,
                ExpectedRowCount = index < expected?.Count ? expected[index] : null,
            };
        }

        return bound;
    }

    internal ConnectionStatement ForConnection() =>
        new(new SqlStatement(Text.Sql, Values) { ExpectedRowCount = ExpectedRowCount }, Text.Info);

    /// <summary>Binds parameter values to a statement.</summary>
    /// <param name="text">The statement.</param>
    /// <param name="parameters">
    /// All of the command's parameters. Only those that the statement references are used.
    /// </param>
    /// <exception cref="InvalidOperationException">A parameter is missing or ambiguous.</exception>
    private static BoundStatement Bind(StatementText text, ParameterNames parameters)
    {
        if (text.Parameters.Count == 0)
        {
            return new BoundStatement(text, []);
        }

        var values = new List<SqlParameter>(text.Parameters.Count);
        var bound = new SqlValue?[text.Parameters.Count];
        for (int i = 0; i < bound.Length; i++)
        {
            bound[i] = parameters.Find(text.Parameters[i], text)?.ToSqlValue();
        }

        // Numbered parameters are sent without names, and the cluster binds them by position.
        int unnamed = 0;
        foreach (int index in text.BindingOrder)
        {
            string name = text.Parameters[index];
            if (bound[index] is { } value)
            {
                if (text.IsNumbered)
                {
                    values.Add(new SqlParameter(null, value));
                }
                else
                {
                    Add(values, name, value, text.MixesPrefixes, ref unnamed);
                }
            }
            else if (text.IsExplain)
            {
                Add(values, name, SqlValue.Null, text.MixesPrefixes, ref unnamed);
            }
            else
            {
                IEnumerable<string> missing = text.Parameters.Where((_, i) => bound[i] is null);
                throw new InvalidOperationException(
                    $"Must add values for the following parameters: {string.Join(", ", missing)}"
                );
            }
        }

        return new BoundStatement(text, values);
    }

    // Parameter names are sent without their prefix.
    private static void Add(List<SqlParameter> values, string name, in SqlValue value, bool mayRepeat, ref int unnamed)
    {
        if (name[0] == '?')
        {
            for (unnamed++; unnamed < StatementText.NumberOf(name); unnamed++)
            {
                values.Add(new SqlParameter(null, SqlValue.Null));
            }

            values.Add(new SqlParameter(null, value));
            return;
        }

        string plain = name[1..];
        int before = mayRepeat ? values.FindIndex(each => each.Name == plain) : -1;
        if (before < 0)
        {
            values.Add(new SqlParameter(plain, value));
        }
        else if (values[before].Value != value)
        {
            throw new InvalidOperationException(
                $"The statement has several parameters named '{plain}' that differ only in their prefix. "
                    + "They must have the same value or different names."
            );
        }
    }
}
