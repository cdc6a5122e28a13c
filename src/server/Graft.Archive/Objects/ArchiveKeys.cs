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

    /// <summary>Returns the same keys with <see cref="AcceptsPlain"/> set.</summary>
    internal ArchiveKeys AcceptingPlain() => new(all) { AcceptsPlain = true };

    /// <summary>Whether the key with this id is available. Zero stands for no encryption.</summary>
    internal bool Has(ulong id) => id == 0 || all.Any(key => key.Id == id);

    /// <summary>Finds the key that encrypted an object.</summary>
    /// <param name="name">The object's name.</param>
    /// <param name="id">The key id in the object's header, or zero if the object is unencrypted.</param>
    /// <exception cref="ArchiveException">
    /// The key isn't available, or the object should be encrypted and isn't.
    /// </exception>
    internal ArchiveKey? Find(string name, ulong id)
    {
        if (id == 0)
        {
            return Current is null || AcceptsPlain
                ? null
                : throw Wrong(
                    name,
                    KeyMismatch.Unencrypted,
                    "is not encrypted, although a key was specified. Anyone with write access to the storage could "
                        + "have forged it."
                );
        }

        return all.FirstOrDefault(key => key.Id == id)
            ?? throw Wrong(
                name,
                all.Count == 0 ? KeyMismatch.NoKeys : KeyMismatch.UnknownKey,
                all.Count == 0
                    ? $"is encrypted with key {id:x16}, but no key file was specified."
                    : $"is encrypted with key {id:x16}, which is not in the key file. "
                        + $"Available keys: {string.Join(", ", all.Select(static key => $"{key.Id:x16}"))}."
            );
    }

    private static ArchiveException Wrong(string name, KeyMismatch mismatch, string detail) =>
        new(ArchiveError.WrongKey, $"{name} {detail}") { Object = name, Mismatch = mismatch };
}
