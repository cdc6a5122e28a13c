using System.Runtime.CompilerServices;

namespace Graft.Archive.Tests;

/// <summary>An in-memory store whose calls a test can observe and fail.</summary>
internal sealed class MemoryStore : IArchiveStore
{
    private readonly SortedDictionary<string, byte[]> _objects = new(StringComparer.Ordinal);

    public string Location => "memory";

    internal IDictionary<string, byte[]> Objects => _objects;

    /// <summary>Invoked before each call with the operation and the object name.</summary>
    internal Action<string, string> Before { get; set; } = static (_, _) => { };

    /// <summary>Whether listings reveal that an object's array was replaced, as an ETag does.</summary>
    internal bool HasVersions { get; set; } = true;

    /// <summary>Selects the uploads that are acknowledged but not stored.</summary>
    internal Func<string, bool> Drops { get; set; } = static _ => false;

    /// <summary>The number of objects that all listings have returned.</summary>
    internal long Listed { get; private set; }

    /// <summary>Invoked for each listing with its prefix and the name after which it starts.</summary>
    internal Action<string, string> OnList { get; set; } = static (_, _) => { };

    internal int PageObjects { get; init; } = 1000;

    /// <summary>Whether every listing begins with the first object, as on a faulty service.</summary>
    internal bool IgnoresStart { get; set; }

    public Task<PutOutcome> PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        CallAsync("put", name, () => Drops(name) || _objects.TryAdd(name, content.ToArray()) ? PutOutcome.Stored
            : content.Span.SequenceEqual(ReadExisting(name)) ? PutOutcome.Same
            : PutOutcome.Other);

    public Task<ReadOnlyMemory<byte>> ReadAsync(string name, long offset, int count, CancellationToken cancellation) =>
        CallAsync("read", name, () =>
            _objects.TryGetValue(name, out byte[]? found)
                ? (ReadOnlyMemory<byte>)
                    found[(int)Math.Min(offset, found.Length)..(int)Math.Min(offset + count, found.Length)]
                : throw ArchiveException.NotFound(Location, name)
        );

    public Task<ObjectPage> ListAsync(string prefix, string after, CancellationToken cancellation) =>
        CallAsync("list", prefix, () =>
        {
            StoredObject[] found =
            [
                .. _objects
                    .Where(each =>
                        each.Key.StartsWith(prefix, StringComparison.Ordinal)
                        && (IgnoresStart || string.CompareOrdinal(each.Key, after) > 0)
                    )
                    .Take(PageObjects + 1)
                    .Select(each => new StoredObject(each.Key, each.Value.Length) { Version = VersionOf(each.Value) }),
            ];
            Listed += found.Length;
            OnList(prefix, after);
            return new ObjectPage([.. found.Take(PageObjects)], found.Length <= PageObjects);
        });

    public Task DeleteAsync(string name, CancellationToken cancellation) =>
        CallAsync("delete", name, () => _objects.Remove(name));

    public void Dispose() { }

    // Like the real stores, a put reads the existing object to compare it.
    private byte[] ReadExisting(string name)
    {
        byte[] existing = _objects[name];
        Before("read", name);
        return existing;
    }

    private string? VersionOf(byte[] content) =>
        HasVersions ? NameText.Of(unchecked((uint)RuntimeHelpers.GetHashCode(content))) : null;

    private Task<T> CallAsync<T>(string what, string name, Func<T> call)
    {
        try
        {
            Before(what, name);
            return Task.FromResult(call());
        }
        catch (ArchiveException failed)
        {
            return Task.FromException<T>(failed);
        }
    }
}
