using System.Collections.Immutable;
using Graft.Consensus;

namespace Graft.Run.Files.Tests;

/// <summary>Draws random batches, valid or not, and predicts the tree with a dictionary of paths.</summary>
internal sealed class TreeModel(SeededRandom random)
{
    internal const string Root = "files";

    private const int BlockBytes = TreeBatch.BlockBytes;
    private const int BlocksMax = 8;

    private readonly Dictionary<ulong, Dictionary<int, byte[]>> _uploads = [];

    internal ImmutableSortedDictionary<string, ModelEntry> Entries { get; private set; } =
        ImmutableSortedDictionary.Create<string, ModelEntry>(StringComparer.Ordinal);

    /// <summary>Asserts that a tree has exactly the expected entries in <see cref="Root"/>.</summary>
    internal static void Compare(ImmutableSortedDictionary<string, ModelEntry> expected, ITreeReader tree)
    {
        TreePath[] paths = [.. tree.ChangedSince(0, out _).Where(static path => path.IsAtOrBelow(TreePath.Of(Root)))];
        Assert.Equal(expected.Keys, paths.Select(static path => path.ToString()));
        foreach (TreePath path in paths)
        {
            ModelEntry model = expected[path.ToString()];
            Assert.True(tree.TryFind(path, out TreeEntry entry));
            Assert.Equal(
                (model.Kind, model.Attributes, model.Version, model.Contents.Length),
                (entry.Kind, entry.Attributes, entry.Version, entry.Size)
            );
            using ITreeContent? content = tree.Open(path);
            byte[] bytes = new byte[entry.Size + 1];
            Array.Fill(bytes, byte.MaxValue);
            int length = content is null ? 0 : content.Read(0, bytes.AsSpan(0, Math.Min(bytes.Length, 5000)));
            length += content?.Read(length, bytes.AsSpan(length)) ?? 0;
            Assert.True(bytes.AsSpan(0, length).SequenceEqual(model.Contents), $"the contents of {path}");
        }
    }

    internal void DiscardUploads() => _uploads.Clear();

    /// <summary>
    /// Draws a batch that ends with its first invalid operation, if any, and one that must be ignored.
    /// </summary>
    internal (byte[] Command, bool IsRefused) DrawBatch(ulong run, ulong index)
    {
        var batch = new TreeBatch(1 << 20);
        bool isValid = true;
        for (int left = random.Next(1, 10); left > 0 && isValid; left--)
        {
            isValid = Draw(batch, TreeEntry.VersionOf(index, batch.Count));
        }

        if (!isValid)
        {
            batch.TryAddDelete(TreePath.Of(Root));
        }

        return (batch.Encode(run).ToArray(), !isValid);
    }

    private static bool IsInside(string path, string top) => $"{path}/".StartsWith($"{top}/", StringComparison.Ordinal);

    private bool Draw(TreeBatch batch, ulong version)
    {
        string path = DrawPath();
        ulong upload = (ulong)random.Next(1, 3);
        var attributes = new EntryAttributes((ushort)random.Next(0, 511), 1, 2, random.Next(-5, 1_000_000));
        ModelEntry? existing = Entries.GetValueOrDefault(path);
        switch (path == Root ? 0 : random.Next(0, 99))
        {
            case < 12:
                batch.TryAddDirectory(TreePath.Of(path), attributes);
                return existing is { Kind: TreeEntryKind.Directory }
                    ? Update(path, existing with { Attributes = attributes })
                    : Put(path, new ModelEntry(TreeEntryKind.Directory, attributes, version, []));
            case < 50:
                Write(batch, upload);
                return true;
            case < 78:
                return Publish(batch, path, new ModelEntry(TreeEntryKind.File, attributes, version, []), upload);
            case < 82:
                batch.TryAddLink(TreePath.Of(path), attributes, "../target"u8);
                return Put(path, new ModelEntry(TreeEntryKind.Link, attributes, version, "../target"u8.ToArray()));
            case < 90:
                string to = DrawPath();
                batch.TryAddMove(TreePath.Of(path), TreePath.Of(to));
                return existing is not null && (path == to || (!IsInside(to, path) && Move(path, to)));
            case < 94:
                batch.TryAddDelete(TreePath.Of(path));
                Delete(path);
                return true;
            case < 98:
                batch.TryAddAttributes(TreePath.Of(path), attributes);
                return existing is not null && Update(path, existing with { Attributes = attributes });
            default:
                batch.TryAddDiscard(upload);
                _uploads.Remove(upload);
                return true;
        }
    }

    // Usually an existing entry or a name in an existing directory.
    private string DrawPath()
    {
        if (Entries.IsEmpty || random.Chance(20))
        {
            return Root;
        }

        (string path, ModelEntry entry) = Entries.ElementAt(random.Next(0, Entries.Count - 1));
        return random.Chance(entry.Kind == TreeEntryKind.Directory ? 850 : 30) ? $"{path}/{random.Next(0, 4)}" : path;
    }

    private void Write(TreeBatch batch, ulong upload)
    {
        int first = random.Next(0, BlocksMax - 1);
        byte[] bytes = new byte[random.Next(1, 3 * BlockBytes)];
        for (int at = 0; at < bytes.Length; at += 500)
        {
            bytes.AsSpan(at, Math.Min(500, bytes.Length - at)).Fill((byte)random.Next(1, 255));
        }

        batch.TryAddWrite(upload, (uint)first, bytes);
        _uploads.TryAdd(upload, []);
        foreach ((int at, byte[] block) in bytes.Chunk(BlockBytes).Index())
        {
            _uploads[upload][first + at] = [.. block, .. new byte[BlockBytes - block.Length]];
        }
    }

    private bool Publish(TreeBatch batch, string path, ModelEntry entry, ulong upload)
    {
        Dictionary<int, byte[]> blocks = _uploads.GetValueOrDefault(upload) ?? [];
        ModelEntry? patched = Entries.GetValueOrDefault(path);
        patched = random.Chance(patched?.Kind == TreeEntryKind.File ? 700 : 30) ? patched : null;
        (bool isShort, bool isStale) = (random.Chance(30), random.Chance(30));
        int size = random.Next(0, BlocksMax * BlockBytes);
        batch.TryAddPublish(
            TreePath.Of(path),
            entry.Attributes,
            size,
            upload,
            (uint)(blocks.Count + (isShort ? 1 : 0)),
            isStale ? 1 : patched?.Version ?? 0
        );
        byte[] contents = new byte[2 * BlocksMax * BlockBytes];
        patched?.Contents.CopyTo(contents, 0);
        foreach ((int at, byte[] block) in blocks)
        {
            block.CopyTo(contents, at * BlockBytes);
        }

        bool isValid =
            !isShort
            && !isStale
            && patched is null or { Kind: TreeEntryKind.File }
            && Put(path, entry with { Contents = contents[..size] });
        if (isValid)
        {
            _uploads.Remove(upload);
        }

        return isValid;
    }

    private bool HasParent(string path) =>
        path == Root || Entries.GetValueOrDefault(path[..path.LastIndexOf('/')])?.Kind == TreeEntryKind.Directory;

    private bool Put(string path, ModelEntry entry)
    {
        if (!HasParent(path))
        {
            return false;
        }

        Delete(path);
        return Update(path, entry);
    }

    private bool Update(string path, ModelEntry entry)
    {
        Entries = Entries.SetItem(path, entry);
        return true;
    }

    private bool Move(string from, string to)
    {
        if (!HasParent(to))
        {
            return false;
        }

        KeyValuePair<string, ModelEntry>[] moved = [.. Entries.Where(each => IsInside(each.Key, from))];
        Delete(from);
        Delete(to);
        Array.ForEach(moved, each => Update(to + each.Key[from.Length..], each.Value));
        return true;
    }

    private void Delete(string path) => Entries = Entries.RemoveRange(Entries.Keys.Where(each => IsInside(each, path)));
}
