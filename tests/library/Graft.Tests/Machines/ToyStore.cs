using Graft.Consensus;

namespace Graft.Tests.Machines;

/// <summary>The committed state of a <see cref="ToyExecutingMachine"/>, which outlives the process.</summary>
internal sealed class ToyStore
{
    internal string[] Items { get; private set; } = [];

    internal EntryId Applied { get; private set; }

    internal SortedDictionary<string, byte[]> Rows { get; } = new(StringComparer.Ordinal);

    internal ToyStore Copy()
    {
        var copy = new ToyStore { Items = Items, Applied = Applied };
        foreach ((string key, byte[] value) in Rows)
        {
            copy.Rows.Add(key, [.. value]);
        }

        return copy;
    }

    internal void Commit(IEnumerable<string> items, StateCommit commit)
    {
        (Items, Applied) = ([.. items], commit.Applied);
        if (commit.ReplacesRows)
        {
            Rows.Clear();
        }

        foreach (StateRow row in commit.Rows)
        {
            string key = Convert.ToHexString(row.Key.Span);
            if (row.Value is { } value)
            {
                Rows[key] = value.ToArray();
            }
            else
            {
                Rows.Remove(key);
            }
        }
    }
}
