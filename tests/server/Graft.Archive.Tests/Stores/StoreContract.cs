namespace Graft.Archive.Tests;

/// <summary>The contract that every store implementation must satisfy.</summary>
internal static class StoreContract
{
    /// <summary>Exercises every operation on an empty store.</summary>
    internal static async Task CheckAsync(IArchiveStore store, CancellationToken cancellation)
    {
        byte[] content = [.. Enumerable.Range(0, 3000).Select(static each => (byte)(each % 251))];

        // Each object is stored once, and never replaced.
        Assert.Equal(PutOutcome.Stored, await store.PutAsync("a/b/1", content, cancellation));
        Assert.Equal(PutOutcome.Same, await store.PutAsync("a/b/1", content, cancellation));
        Assert.Equal(PutOutcome.Other, await store.PutAsync("a/b/1", content.AsMemory(1), cancellation));
        Assert.Equal(PutOutcome.Other, await store.PutAsync("a/b/1", (byte[])[.. content[..^1], 7], cancellation));

        // Read the whole object, a middle range, a range across the end, and one past the end.
        Assert.Equal(content, (await store.ReadAsync("a/b/1", 0, 10_000, cancellation)).ToArray());
        Assert.Equal(content[5..105], (await store.ReadAsync("a/b/1", 5, 100, cancellation)).ToArray());
        Assert.Equal(content[2990..], (await store.ReadAsync("a/b/1", 2990, 100, cancellation)).ToArray());
        Assert.Empty((await store.ReadAsync("a/b/1", 3000, 100, cancellation)).ToArray());
        ArchiveException missing = await Assert.ThrowsAsync<ArchiveException>(() =>
            store.ReadAsync("a/b/2", 0, 100, cancellation)
        );
        Assert.Equal((ArchiveError.NotFound, "a/b/2"), (missing.Error, missing.Object));

        // Listings are sorted by name.
        foreach (string name in (string[])["a/b/3", "a/c", "b"])
        {
            Assert.Equal(PutOutcome.Stored, await store.PutAsync(name, new byte[] { 1 }, cancellation));
        }

        Assert.Equal(["a/b/1", "a/b/3", "a/c", "b"], await ListAsync("", ""));
        Assert.Equal(["a/b/1", "a/b/3"], await ListAsync("a/b/", ""));
        Assert.Equal(["a/b/1", "a/b/3"], await ListAsync("a/b", ""));
        Assert.Equal(["a/b/3", "a/c"], await ListAsync("a/", "a/b/1"));
        Assert.Equal(["b"], await ListAsync("", "a0"));
        Assert.Empty(await ListAsync("c/", ""));
        Assert.Equal(3000, (await store.ListAsync("a/b/1", "", cancellation)).Objects[0].Bytes);

        await store.DeleteAsync("a/b/1", cancellation);
        await store.DeleteAsync("a/b/1", cancellation);
        await store.DeleteAsync("never/there", cancellation);
        Assert.Equal(["a/b/3"], await ListAsync("a/b/", ""));
        Assert.Equal(PutOutcome.Stored, await store.PutAsync("a/b/1", content.AsMemory(1), cancellation));

        async Task<string[]> ListAsync(string prefix, string after) =>
            [.. (await store.ListAsync(prefix, after, cancellation)).Objects.Select(static each => each.Name)];
    }

    /// <summary>Lists more objects than fit in one page.</summary>
    internal static async Task CheckPagesAsync(IArchiveStore store, CancellationToken cancellation)
    {
        string[] names = [.. Enumerable.Range(0, 1100).Select(static each => $"many/{each / 100}/{each:x4}")];
        foreach (string name in names)
        {
            await store.PutAsync(name, new byte[] { 1 }, cancellation);
        }

        List<StoredObject> listed = await store.ListAllAsync("many/", cancellation);

        Assert.False((await store.ListAsync("many/", "", cancellation)).IsLast);
        Assert.Equal(names.Order(StringComparer.Ordinal), listed.Select(static each => each.Name));
    }
}
