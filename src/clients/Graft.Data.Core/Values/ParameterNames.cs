namespace Graft.Data;

/// <summary>
/// Indexes a command's parameters by name, because a command may have thousands of statements with their own
/// parameters.
/// </summary>
internal sealed class ParameterNames
{
    private static readonly char[] Prefixes = ['@', '$', ':'];

    private readonly Dictionary<string, (int Place, GraftParameter Parameter)> _all = new(StringComparer.Ordinal);

    /// <summary>Builds the index.</summary>
    /// <param name="parameters">The command's parameters.</param>
    /// <exception cref="InvalidOperationException">A parameter has no name.</exception>
    internal ParameterNames(GraftParameterCollection? parameters)
    {
        int position = 0;
        foreach (GraftParameter parameter in (IReadOnlyList<GraftParameter>?)parameters ?? [])
        {
            if (parameter.ParameterName.Length == 0)
            {
                throw new InvalidOperationException("ParameterName must be set.");
            }

            // If names are duplicated, the last parameter wins.
            _all[parameter.ParameterName] = (position++, parameter);
        }
    }

    /// <summary>
    /// Finds the parameter that a statement refers to. The parameter's name may omit the prefix used in the SQL text.
    /// </summary>
    /// <param name="name">The name in the SQL text.</param>
    /// <param name="statement">The statement.</param>
    /// <returns>The parameter, or null if there is none.</returns>
    /// <exception cref="InvalidOperationException">The name is ambiguous.</exception>
    internal GraftParameter? Find(string name, StatementText statement)
    {
        bool isWhole = _all.TryGetValue(name, out (int Place, GraftParameter Parameter) whole);
        if (!Prefixes.Contains(name[0]) || !_all.TryGetValue(name[1..], out (int Place, GraftParameter Parameter) bare))
        {
            return isWhole ? whole.Parameter : null;
        }

        if (
            statement.MixesPrefixes
            && statement.Parameters.Count(each =>
                Prefixes.Contains(each[0]) && each.AsSpan(1).SequenceEqual(name.AsSpan(1))
            ) > 1
        )
        {
            throw new InvalidOperationException(
                $"Cannot bind the value for parameter '{name[1..]}' because multiple matching parameters were found in "
                    + $"the command text. Specify the parameter name with the symbol prefix, e.g. '@{name[1..]}'."
            );
        }

        return isWhole && whole.Place > bare.Place ? whole.Parameter : bare.Parameter;
    }
}
