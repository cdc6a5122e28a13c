using Graft;

/// <summary>Sets a key, or removes the key if <paramref name="Value"/> is null.</summary>
/// <param name="Key">The key to change.</param>
/// <param name="Value">The new value.</param>
/// <param name="Expected">
/// The version that the key must have, 0 if the key must not exist, or null to write unconditionally.
/// </param>
internal sealed record Change(string Key, string? Value, ulong? Expected);

/// <summary>The result of a change.</summary>
/// <param name="IsDone">False if the key did not have the expected version, in which case nothing changed.</param>
/// <param name="Version">The key's current version, or 0 if the key does not exist.</param>
internal sealed record Outcome(bool IsDone, ulong Version);

/// <summary>
/// A value and its version. The version is the log index of the write, and so is unique across all keys.
/// </summary>
internal sealed record Entry(string Value, ulong Version);

/// <summary>The replicated state: keys, values and versions.</summary>
internal sealed class Store : IStateMachine<Change, Outcome>
{
    private Dictionary<string, Entry> _entries = [with(StringComparer.Ordinal)];

    public Outcome Apply(Change command, AppliedAt at)
    {
        ulong version = Find(command.Key)?.Version ?? 0;
        if (command.Expected is { } expected && expected != version)
        {
            return new Outcome(IsDone: false, version);
        }

        if (command.Value is null)
        {
            _entries.Remove(command.Key);
            return new Outcome(IsDone: true, Version: 0);
        }

        _entries[command.Key] = new Entry(command.Value, at.Index.Value);
        return new Outcome(IsDone: true, at.Index.Value);
    }

    public Entry? Find(string key) => _entries.GetValueOrDefault(key);

    public void Save(Stream snapshot) => JsonSnapshot.Save(snapshot, _entries);

    public void Load(Stream snapshot) => _entries = JsonSnapshot.Load<Dictionary<string, Entry>>(snapshot);
}
