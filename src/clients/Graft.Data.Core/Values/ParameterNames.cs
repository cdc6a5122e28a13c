namespace Graft.Data;

/// <summary>
/// Finds a command's parameters by name. Many parameters are indexed, because a command may have thousands of
/// statements with their own parameters.
/// </summary>
internal readonly struct ParameterNames
{
    // Searching this many names is faster than building an index.
    private const int SearchedMax = 8;

    private readonly GraftParameterCollection? _parameters;
    private readonly Dictionary<string, int>? _positions;

    /// <summary>Checks the names, and indexes them if there are many.</summary>
    /// <param name="parameters">The command's parameters.</param>
    /// <exception cref="InvalidOperationException">A parameter has no name.</exception>
    internal ParameterNames(GraftParameterCollection? parameters)
    {
        int count = parameters?.Count ?? 0;
        (_parameters, _positions) = (parameters, count > SearchedMax ? new(count, StringComparer.Ordinal) : null);
        for (int position = 0; position < count; position++)
        {
            string name = parameters![position].ParameterName;
            if (name.Length == 0)
            {
                throw new InvalidOperationException("ParameterName must be set.");
            }

            _positions?[name] = position;
        }
    }

    /// <summary>
    /// Finds the parameter that a statement refers to. The parameter's name may omit the prefix used in the SQL text.
    /// </summary>
    /// <param name="statement">The statement.</param>
    /// <param name="index">The position in <see cref="StatementText.Parameters"/>.</param>
    /// <returns>The parameter, or null if there is none.</returns>
    /// <exception cref="InvalidOperationException">The name is ambiguous.</exception>
    internal GraftParameter? Find(StatementText statement, int index)
    {
        (string name, string bareName) = (statement.Parameters[index], statement.BareNames[index]);
        int bare = IsPrefix(name[0]) ? PositionOf(bareName) : -1;
        if (bare >= 0 && statement.IsShared(bareName))
        {
            ThrowIfAmbiguous(statement, bareName);
        }

        return Math.Max(bare, PositionOf(name)) is >= 0 and var position ? _parameters![position] : null;
    }

    private static bool IsPrefix(char letter) => letter is '@' or '$' or ':';

    private static void ThrowIfAmbiguous(StatementText statement, string bareName)
    {
        if (statement.Parameters.Count(each => IsPrefix(each[0]) && each.AsSpan(1).SequenceEqual(bareName)) > 1)
        {
            throw new InvalidOperationException(
                $"Cannot bind the value for parameter '{bareName}' because multiple matching parameters were found in "
                    + $"the command text. Specify the parameter name with the symbol prefix, e.g. '@{bareName}'."
            );
        }
    }

    // If names are duplicated, the last parameter wins. Returns -1 if no parameter has the name.
    private int PositionOf(string name)
    {
        if (_positions is not null)
        {
            return _positions.GetValueOrDefault(name, -1);
        }

        int position = (_parameters?.Count ?? 0) - 1;
        while (position >= 0 && _parameters![position].ParameterName != name)
        {
            position--;
        }

        return position;
    }
}
