using Graft.Run;
using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Cli;

/// <summary>Validates the <c>--files</c>, <c>--exclude</c> and <c>--database</c> options of <c>graft run</c>.</summary>
internal static class RunPaths
{
    private const string Example = "graft run --files DIRECTORY -- COMMAND ARGUMENTS";

    /// <param name="paths">The values of <c>--files</c>.</param>
    /// <param name="home">The node's data directory.</param>
    internal static ProgramRoot[] ReadRoots(string[] paths, string home)
    {
        ProgramRoot[] roots = [.. paths.Select(ReadRoot)];
        foreach (ProgramRoot root in roots)
        {
            if (new ProgramRoot("", Resolve(home, "--data")).Contains(root.Path))
            {
                throw Failure.Usage(
                    $"--files: {root.Path} is the node's data directory, or is inside it. Choose another directory "
                        + "for the node with --data"
                );
            }

            if (Array.Find(roots, other => !ReferenceEquals(other, root) && other.Contains(root.Path)) is { } outer)
            {
                throw Failure.Usage($"--files: {root.Path} is already part of {outer.Path}. Specify only that one");
            }

            if (Array.Find(roots, other => !ReferenceEquals(other, root) && other.Name == root.Name) is { } namesake)
            {
                throw Failure.Usage(
                    $"--files: directory names must be unique, but {root.Path} and {namesake.Path} are both named "
                        + $"'{root.Name}'. Specify a symbolic link with another name for one of them"
                );
            }
        }

        return roots;
    }

    /// <summary>Returns the patterns. One that is a path in a directory is rewritten to start with its name.</summary>
    internal static string[] ReadExcludes(string[] patterns, ProgramRoot[] roots)
    {
        string[] translated = [.. patterns.Select(pattern => Translate(pattern, roots))];
        try
        {
            ExcludePatterns.Parse(translated);
            return translated;
        }
        catch (FormatException exception)
        {
            throw Failure.Usage($"--exclude: {exception.Message.TrimEnd('.')}");
        }
    }

    /// <summary>Names each database by its path in a replicated directory, or else by its file name.</summary>
    internal static ProgramDatabase[] ReadDatabases(string[] paths, ProgramRoot[] roots, string[] excludes)
    {
        if (paths.Length + roots.Length == 0)
        {
            throw Failure.Usage(
                "--files or --database is required: specify the application's data directory or SQLite file",
                Example
            );
        }

        if (Array.Exists(paths, static path => path.Length == 0))
        {
            throw Failure.Usage("--database: the path is empty", Example);
        }

        if (roots.Length > 0)
        {
            Array.ForEach(paths, path => Resolve(path, "--database", part => RefuseReplicatedLink(path, part, roots)));
        }

        var patterns = ExcludePatterns.Parse(excludes);
        ProgramDatabase[] databases =
        [
            .. paths.Select(path => new ProgramDatabase(
                roots.Length > 0
                && ProgramRoot.FindTreePath(roots, Resolve(path, "--database")) is { } inside
                && !patterns.IsExcludedInTree(System.Text.Encoding.UTF8.GetBytes(inside), isDirectory: false)
                    ? inside
                    : Path.GetFileName(path),
                path
            )),
        ];

        // Databases are identified by file name, because machines may keep them in different directories.
        string? duplicate = databases
            .Select(static database => database.Name)
            .Concat(roots.Select(static root => root.Name))
            .GroupBy(static name => name, StringComparer.Ordinal)
            .FirstOrDefault(static same => same.Count() > 1)
            ?.Key;
        return duplicate is null
            ? databases
            : throw Failure.Usage(
                $"--database: file names must be unique, but more than one file is named '{duplicate}'"
            );
    }

    // A machine that hasn't received the link yet would give the database another name.
    private static void RefuseReplicatedLink(string database, string part, ProgramRoot[] roots)
    {
        if (Array.Exists(roots, root => root.Contains(part)) && new FileInfo(part).LinkTarget is not null)
        {
            throw Failure.Usage(
                $"--database: {database} leads through the symbolic link {part}, which is in a --files directory. "
                    + $"Specify the link's target instead: {PhysicalPath.Resolve(database)}"
            );
        }
    }

    private static ProgramRoot ReadRoot(string path)
    {
        if (path.Length == 0)
        {
            throw Failure.Usage("--files: the path is empty", Example);
        }

        string real = Resolve(path, "--files");
        string name = Path.GetFileName(Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)));
        return name.Length == 0 || real == "/"
                ? throw Failure.Usage("--files: the root directory can't be replicated", Example)
            : File.Exists(real)
                ? throw Failure.Usage(
                    $"--files: {path} is not a directory. Specify the directory that contains it, or use --database "
                        + "for a SQLite file",
                    Example
                )
            : name.AsSpan().ContainsAny('=', '\n')
                ? throw Failure.Usage(
                    $"--files: the name '{name}' must not contain = or a line break. Specify a symbolic link with "
                        + "another name"
                )
            : TreePath.Of(name) == TreePath.Trash
                ? throw Failure.Usage(
                    $"--files: the name '{name}' is reserved. Specify a symbolic link with another name"
                )
            : new ProgramRoot(name, real);
    }

    // A pattern without a slash in the middle names files at any depth, as in gitignore.
    private static string Translate(string pattern, ProgramRoot[] roots)
    {
        string trimmed = pattern.TrimEnd('/');
        if (!trimmed.Contains('/', StringComparison.Ordinal) || trimmed.StartsWith("**", StringComparison.Ordinal))
        {
            return pattern;
        }

        // With --files . every relative pattern is such a path, and keeps its meaning.
        string real = Path.Join(Resolve(Path.GetDirectoryName(trimmed)!, "--exclude"), Path.GetFileName(trimmed));
        return Array.Find(roots, root => root.Contains(real)) switch
        {
            null => pattern,
            var root when root.Path == real => throw Failure.Usage(
                $"--exclude: '{pattern}' is the whole replicated directory. Exclude a part of it, or omit --files"
            ),
            var root => root.Name + real[root.Path.Length..] + pattern[trimmed.Length..],
        };
    }

    /// <summary>Returns the absolute form of an option's path, with symbolic links resolved.</summary>
    internal static string Resolve(string path, string option, Action<string>? visit = null)
    {
        try
        {
            return PhysicalPath.Resolve(path, visit);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw Failure.Usage($"{option}: {exception.Message.TrimEnd('.')}");
        }
    }
}
