namespace Graft.Archive;

/// <summary>An archive's encryption keys, if any.</summary>
/// <param name="all">The keys. The first encrypts new objects.</param>
internal sealed class ArchiveKeys(params IReadOnlyList<ArchiveKey> all)
{
    /// <summary>The empty key set, for unencrypted archives.</summary>
    internal static readonly ArchiveKeys None = new();

    /// <summary>The key for new objects, or null if they aren't encrypted.</summary>
    internal ArchiveKey? Current => all.Count > 0 ? all[0] : null;

    /// <summary>
    /// Whether to accept unencrypted objects despite having a key, because the archive predates the key. Anyone with
    /// write access to the storage could have forged such objects.
    /// </summary>
    internal bool AcceptsPlain { get; init; }

    /// <summary>Finds the key that encrypted an object.</summary>
    /// <param name="name">The object's name.</param>
    /// <param name="id">The key id in its header, or zero if it is unencrypted.</param>
    /// <exception cref="ArchiveException">
    /// The key isn't available, or the object should be encrypted and isn't.
    /// </exception>
    internal ArchiveKey? Find(string name, ulong id)
    {
        if (id == 0)
        {
            return Current is null || AcceptsPlain
                ? null
                : throw Wrong(name, "isn't encrypted, although a key is given. So anybody may have written it.");
        }

        return all.FirstOrDefault(key => key.Id == id)
            ?? throw Wrong(
                name,
                all.Count == 0
                    ? $"is encrypted by the key {id:x16}. Name the file that has it."
                    : $"is encrypted by the key {id:x16}. "
                        + $"These were given: {string.Join(", ", all.Select(static key => $"{key.Id:x16}"))}."
            );
    }

    private static ArchiveException Wrong(string name, string what) =>
        new(ArchiveError.WrongKey, $"{name} {what}") { Object = name };
}
