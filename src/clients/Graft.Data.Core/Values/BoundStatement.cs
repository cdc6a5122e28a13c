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
            bound[index] = new BoundStatement(statements[index], Bind(statements[index], names))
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

    /// <summary>Returns the parameter values of a statement.</summary>
    /// <param name="text">The statement.</param>
    /// <param name="parameters">
    /// All of the command's parameters. Only those that the statement references are used.
    /// </param>
    /// <exception cref="InvalidOperationException">A parameter is missing or ambiguous.</exception>
    private static List<SqlParameter> Bind(StatementText text, ParameterNames parameters)
    {
        if (text.Parameters.Count == 0)
        {
            return [];
        }

        var values = new List<SqlParameter>(text.Parameters.Count);
        int unnamed = 0;
        foreach (int index in text.BindingOrder)
        {
            SqlValue value = parameters.Find(text, index)?.ToSqlValue()
                ?? (text.IsExplain ? SqlValue.Null : throw CreateMissingError(text, parameters));

            // Numbered parameters are sent without names, and the cluster binds them by position.
            if (text.IsNumbered)
            {
                values.Add(new SqlParameter(null, value));
            }
            else if (text.Parameters[index] is ['?', ..] name)
            {
                for (unnamed++; unnamed < StatementText.NumberOf(name); unnamed++)
                {
                    values.Add(new SqlParameter(null, SqlValue.Null));
                }

                values.Add(new SqlParameter(null, value));
            }
            else if (!text.IsShared(text.BareNames[index]) || !IsBound(values, text.BareNames[index], value))
            {
                values.Add(new SqlParameter(text.BareNames[index], value));
            }
        }

        return values;
    }

    private static InvalidOperationException CreateMissingError(StatementText text, ParameterNames parameters)
    {
        IEnumerable<string> missing = text.Parameters.Where((_, index) => parameters.Find(text, index) is null);
        return new($"Must add values for the following parameters: {string.Join(", ", missing)}");
    }

    // Parameter names are sent without their prefix, so names that differ only in the prefix share a value.
    private static bool IsBound(List<SqlParameter> values, string bareName, in SqlValue value)
    {
        int before = values.FindIndex(each => each.Name == bareName);
        if (before >= 0 && values[before].Value != value)
        {
            throw new InvalidOperationException(
                $"The statement has several parameters named '{bareName}' that differ only in their prefix. "
                    + "They must have the same value or different names."
            );
        }

        return before >= 0;
    }
}
