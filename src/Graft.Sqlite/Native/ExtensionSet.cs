namespace Graft.Sqlite;

/// <summary>The extensions that a database has enabled, matched with those that this node has. Immutable.</summary>
internal sealed class ExtensionSet
{
    private readonly IReadOnlyList<LoadedExtension> _available;

    internal ExtensionSet(IReadOnlyList<LoadedExtension> available, ExtensionList enabled)
    {
        (_available, Enabled) = (available, enabled);
        Active = [.. available.Where(each => enabled.Labels.Contains(each.Label, StringComparer.Ordinal))];
        Available = available.Count == 0 ? null : string.Join(',', available.Select(static each => each.Label));
        Problem = enabled.MissingFrom(Available) is [_, ..] missing
            ? $"The database uses an extension that this node lacks: {string.Join(", ", missing)}. Restart the node "
                + $"with {string.Join(' ', missing.Select(static each => $"--extension {each}=FILE"))}."
            : null;
    }

    internal static ExtensionSet None { get; } = new([], ExtensionList.None);

    internal ExtensionList Enabled { get; }

    /// <summary>All extensions of this node, whether enabled or not.</summary>
    internal IReadOnlyList<LoadedExtension> Loaded => _available;

    /// <summary>All extensions of this node, separated by commas; null if there are none.</summary>
    internal string? Available { get; }

    /// <summary>The enabled extensions that this node has.</summary>
    internal IReadOnlyList<LoadedExtension> Active { get; }

    /// <summary>The message for a node that lacks an enabled extension; null if it has all.</summary>
    internal string? Problem { get; }

    /// <summary>Returns the set for another value of the setting; this object if the value is the same.</summary>
    internal ExtensionSet With(ExtensionList enabled) =>
        enabled.Labels.SequenceEqual(Enabled.Labels, StringComparer.Ordinal) ? this : new(_available, enabled);

    /// <summary>Enables the last version of each available extension, for a file that has no setting.</summary>
    internal ExtensionSet WithAll() =>
        With(
            ExtensionList.Of(
                _available
                    .Select(static each => each.Label)
                    .Reverse()
                    .DistinctBy(static label => label.Split('@')[0], StringComparer.Ordinal)
            )
        );

    /// <summary>Whether an active extension has a function or module, given its name in lower case.</summary>
    internal bool Provides(string name) => Active.Any(each => each.Names.Contains(name));

    /// <inheritdoc cref="ExtensionCode.AddTo"/>
    internal void AddTo(SqliteConnection connection)
    {
        connection.Extensions = this;
        foreach (LoadedExtension extension in Active)
        {
            extension.Code.AddTo(connection);
        }
    }

    /// <exception cref="ReadFailedException">This node lacks an extension, so the caller must try another.</exception>
    internal void ThrowIfIncomplete()
    {
        if (Problem is not null)
        {
            throw new ReadFailedException(RejectReason.ApplyHalted, $"{Problem} Until then, use another node.");
        }
    }

    /// <summary>Checks that a snapshot's indexes weren't built by another version of an active extension.</summary>
    /// <exception cref="ReadFailedException">The setting has changed, and the connection is to be replaced.</exception>
    internal void ThrowIfReplaced(SqliteConnection snapshot)
    {
        if (Active.Count > 0 && Enabled.MissingFrom(snapshot.Scalar(ExtensionList.Query)).Length > 0)
        {
            throw new ReadFailedException(
                RejectReason.Overloaded,
                "The database's extensions are changing. Try again."
            );
        }
    }
}
