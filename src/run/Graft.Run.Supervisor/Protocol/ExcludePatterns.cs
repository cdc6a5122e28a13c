using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>
/// The <c>--exclude</c> patterns, in the syntax of gitignore(5) without negation. Matches bytes, because file names
/// needn't be valid UTF-8. Immutable.
/// </summary>
internal sealed class ExcludePatterns
{
    private const byte Slash = (byte)'/';
    private const byte Escape = (byte)'\\';

    private readonly Pattern[] _patterns;

    private ExcludePatterns(Pattern[] patterns) => _patterns = patterns;

    /// <exception cref="FormatException">A pattern is invalid. The message gives the reason.</exception>
    internal static ExcludePatterns Parse(IEnumerable<string> patterns) => new([.. patterns.Select(ParseOne)]);

    /// <summary>Returns whether a pattern matches the path or one of the directories above it.</summary>
    /// <param name="relativePath">The path below the replicated directory, without a leading slash.</param>
    /// <param name="isDirectory">Whether the last component is a directory.</param>
    internal bool IsExcluded(ReadOnlySpan<byte> relativePath, bool isDirectory)
    {
        foreach (Pattern pattern in _patterns)
        {
            if (Matches(pattern.Components, relativePath, isDirectory || !pattern.IsDirectoryOnly))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Like <see cref="IsExcluded"/>, for a path that starts with the name of its replicated directory.
    /// </summary>
    /// <remarks>
    /// A pattern may start with that name too, and then applies to that directory. A WAL or journal is excluded exactly
    /// if its database is, because replicating only one of them loses commits or corrupts the database.
    /// </remarks>
    internal bool IsExcludedInTree(ReadOnlySpan<byte> treePath, bool isDirectory)
    {
        int dash = treePath.LastIndexOf((byte)'-');
        ReadOnlySpan<byte> suffix = !isDirectory && dash > 0 && treePath[dash - 1] != Slash ? treePath[dash..] : [];
        if (suffix.SequenceEqual("-wal"u8) || suffix.SequenceEqual("-journal"u8))
        {
            return MatchesInTree(treePath[..dash], isDirectory: false);
        }

        return MatchesInTree(treePath, isDirectory)
            || (suffix.SequenceEqual("-shm"u8) && MatchesInTree(treePath[..dash], isDirectory: false));
    }

    /// <summary>Returns whether everything in a directory is excluded, whatever its name.</summary>
    /// <param name="treePath">The directory's path, starting with the name of its replicated directory.</param>
    internal bool ExcludesContents(ReadOnlySpan<byte> treePath) =>
        MatchesInTree(treePath, isDirectory: true)
        || new ExcludePatterns(
            Array.FindAll(_patterns, static pattern => pattern.Components is [.., [(byte)'*']])
        ).MatchesInTree([.. treePath, .. "/any"u8], isDirectory: false);

    private bool MatchesInTree(ReadOnlySpan<byte> treePath, bool isDirectory)
    {
        ReadOnlySpan<byte> relative = Rest(treePath);
        foreach (Pattern pattern in _patterns)
        {
            if (
                pattern.Components is [var first, _, ..]
                && treePath[..Math.Max(0, treePath.IndexOf(Slash))].SequenceEqual(first)
                && Matches(pattern.Components.AsSpan(1), relative, isDirectory || !pattern.IsDirectoryOnly)
            )
            {
                return true;
            }
        }

        return IsExcluded(relative, isDirectory);
    }

    private static Pattern ParseOne(string text)
    {
        string trimmed = text.TrimEnd('/');
        string[] names = trimmed.Split('/', StringSplitOptions.RemoveEmptyEntries);
        string? problem =
            text.StartsWith('!') ? "negation isn't supported. To match a name that starts with !, write \\!"
            : names.Length == 0 ? "expected a name, such as cache/ or *.log"
            : Array.Exists(names, static name => name is "." or "..")
                ? "a pattern is relative to the replicated directory, and can't contain . or .. as a component"
            : null;
        byte[][] components = [.. names.Select(Encoding.UTF8.GetBytes)];
        if (problem is null && !Array.TrueForAll(components, static name => IsWellFormed(name)))
        {
            problem = "a [ isn't closed, or a \\ has nothing to escape";
        }

        if (problem is not null)
        {
            throw new FormatException($"invalid pattern '{text}': {problem}.");
        }

        // A pattern without a slash before its end matches at any depth. A trailing ** matches a directory's contents.
        byte[][] start = trimmed.Contains('/', StringComparison.Ordinal) ? [] : ["**"u8.ToArray()];
        if (names[^1] == "**")
        {
            components[^1] = "*"u8.ToArray();
        }

        return new Pattern([.. start, .. components], text.EndsWith('/'));
    }

    private static bool IsWellFormed(ReadOnlySpan<byte> glob)
    {
        while (!glob.IsEmpty)
        {
            MatchOne(glob, 0, out int length);
            if (length == 0)
            {
                return false;
            }

            glob = glob[length..];
        }

        return true;
    }

    // Matches the components against the start of the path. Whatever follows them is below a matching directory.
    private static bool Matches(ReadOnlySpan<byte[]> components, ReadOnlySpan<byte> path, bool mayBeLast)
    {
        for (; !path.IsEmpty; path = Rest(path))
        {
            if (components[0].AsSpan().SequenceEqual("**"u8))
            {
                if (Matches(components[1..], path, mayBeLast))
                {
                    return true;
                }
            }
            else if (!MatchesName(components[0], path.IndexOf(Slash) is >= 0 and int end ? path[..end] : path))
            {
                return false;
            }
            else if (components.Length == 1)
            {
                return mayBeLast || !Rest(path).IsEmpty;
            }
            else
            {
                components = components[1..];
            }
        }

        return false;
    }

    private static ReadOnlySpan<byte> Rest(ReadOnlySpan<byte> path) =>
        path.IndexOf(Slash) is >= 0 and int end ? path[(end + 1)..] : [];

    // Only the most recent * needs to be retried, so the time is at most the product of both lengths.
    private static bool MatchesName(ReadOnlySpan<byte> glob, ReadOnlySpan<byte> name)
    {
        int inGlob = 0;
        int inName = 0;
        int afterStar = -1;
        int starEnd = 0;
        while (inName < name.Length)
        {
            if (inGlob < glob.Length && glob[inGlob] == '*')
            {
                afterStar = ++inGlob;
                starEnd = inName;
            }
            else if (inGlob < glob.Length && MatchOne(glob[inGlob..], name[inName], out int length))
            {
                inGlob += length;
                inName++;
            }
            else if (afterStar >= 0)
            {
                inGlob = afterStar;
                inName = ++starEnd;
            }
            else
            {
                return false;
            }
        }

        return !glob[inGlob..].ContainsAnyExcept((byte)'*');
    }

    // Matches the glob's first element against one byte. The element's length is 0 if the element is malformed.
    private static bool MatchOne(ReadOnlySpan<byte> glob, byte value, out int length)
    {
        if (glob[0] == Escape)
        {
            length = glob.Length > 1 ? 2 : 0;
            return length > 0 && glob[1] == value;
        }

        if (glob[0] != '[')
        {
            length = 1;
            return glob[0] == '?' || glob[0] == value;
        }

        // A ] at the start of a set is an ordinary member.
        bool isNegated = glob is [_, (byte)'!' or (byte)'^', ..];
        int first = isNegated ? 2 : 1;
        bool isMember = false;
        int next = first;
        while (next < glob.Length && (next == first || glob[next] != ']'))
        {
            bool isRange = glob[next..] is [_, (byte)'-', not (byte)']', ..];
            isMember |= value >= glob[next] && value <= glob[isRange ? next + 2 : next];
            next += isRange ? 3 : 1;
        }

        length = next < glob.Length ? next + 1 : 0;
        return isMember != isNegated;
    }

    private sealed record Pattern(byte[][] Components, bool IsDirectoryOnly);
}
