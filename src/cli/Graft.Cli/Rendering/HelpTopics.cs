using System.Text.RegularExpressions;

namespace Graft.Cli;

/// <summary>Help topics other than commands: the pages of docs/, which the build embeds in this assembly.</summary>
internal static partial class HelpTopics
{
    private const string Prefix = "help/";
    private const string Ending = ".md";
    private const string Library = "library";
    private const string LibraryPrefix = "library-";

    // Search words up to this length must match a whole word. Longer ones match prefixes: "login" finds "logins".
    private const int ShortMax = 3;

    // Alternative topic names, used in error messages, expected by users, or left from earlier releases.
    private static readonly Dictionary<string, string> Aliases = new(StringComparer.Ordinal)
    {
        ["recovery"] = "quorum-loss",
        ["no-quorum"] = "quorum-loss",
        ["settings"] = "environment",
        ["move-a-cluster"] = "replace-a-machine",
        ["when-not"] = "compare",
        ["same-everywhere"] = "replication-modes",
    };

    // These pages of the library guide were released as topics without the prefix.
    private static readonly string[] LibraryTutorials = ["embed-in-your-app", "test-your-state-machine"];

    internal static readonly string[] Names =
    [
        .. typeof(HelpTopics)
            .Assembly.GetManifestResourceNames()
            .Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal))
            .Select(static name => name[Prefix.Length..^Ending.Length])
            .Concat(Aliases.Keys)
            .Order(StringComparer.Ordinal),
    ];

    internal static string? Find(string name) =>
        name == "topics" ? List(Names)
        : Read(name) is { } page ? MarkdownText.Of(page)
        : null;

    /// <summary>Returns the page whose name contains all of the words, or a list if several match.</summary>
    /// <returns>Null if none matches.</returns>
    internal static string? FindNamed(string words)
    {
        string[] wanted = SplitWords(words);
        string[] found = wanted is [] or [{ Length: 1 }]
            ? []
            :
            [
                .. Names
                    .Except(Aliases.Keys, StringComparer.Ordinal)
                    // "membership" alone is more likely to be an operator's search than the name of a library page.
                    .Where(name => !IsLibraryPage(name) || wanted.Contains(Library, StringComparer.OrdinalIgnoreCase))
                    .Where(name =>
                        Array.TrueForAll(wanted, word =>
                            name.Split('-').Contains(word, StringComparer.OrdinalIgnoreCase)
                        )
                    ),
            ];
        return found.Length > 1 ? List(found)
            : found.Length == 1 ? Find(found[0])
            : null;
    }

    /// <summary>Searches the text of all pages, for users who have an error message but no topic name.</summary>
    /// <remarks>The most relevant page is listed first.</remarks>
    /// <param name="words">The words, which must all occur in one paragraph or table row, in any order.</param>
    /// <returns>Null if no page matches.</returns>
    internal static string? Search(string words)
    {
        string[] wanted = SplitWords(words);
        string[][] matches =
            wanted.Length == 0
                ? []
                :
                [
                    .. from name in Names.Except(Aliases.Keys, StringComparer.Ordinal)
                    let page = Read(name)!
                    orderby Relevance(page, wanted) descending
                    from heading in FindHeadings(page, wanted)
                    select (string[])[$"  {name}", heading],
                ];
        return matches.Length == 0
            ? null
            : "There is no topic with that name. Your search terms appear in these topics and sections:\n\n"
                + $"{TextTable.Of(["", ""], [false, false], matches, hasHeader: false)}\nRun \"graft help <topic>\" "
                + "to read a topic.\n";
    }

    /// <summary>Returns the topic that a link points to.</summary>
    /// <returns>Null if the target is not a topic.</returns>
    internal static string? OfLink(string target)
    {
        string name = target.Split('#')[0].Split('/') switch
        {
            [.., Library, "README.md"] => Library,
            [.., Library, var file] when !LibraryTutorials.Contains(Stem(file)) => LibraryPrefix + Stem(file),
            [.., "benchmarks.md"] => "benchmarks",

            // The other pages under internals/ aren't embedded, and some have the same name as a topic.
            var parts when parts.Contains("internals") => "",
            [.., "archive.md"] => "archives",
            [.., "backup.md"] => "backups",
            [.., "events.md"] => "event-ids",
            var parts => Stem(parts[^1]),
        };
        return Names.Contains(name) ? name : null;
    }

    private static string Stem(string file) =>
        file.EndsWith(Ending, StringComparison.Ordinal) ? file[..^Ending.Length] : "";

    private static bool IsLibraryPage(string name) => name.StartsWith(LibraryPrefix, StringComparison.Ordinal);

    // A match in the title outranks any number of other matches. A heading or the opening paragraph names a subject of
    // the page, and so counts as much as several mentions in the text.
    private static (bool IsInTitle, int Score) Relevance(string page, string[] wanted)
    {
        const int SubjectWeight = 5;
        string[] paragraphs = Paragraphs(page);
        int score = paragraphs
            .Index()
            .Where(each => HasAll(each.Item, wanted))
            .Sum(static each => each.Index == 1 || each.Item.StartsWith('#') ? SubjectWeight : 1);
        return (HasAll(paragraphs[0], wanted), score);
    }

    private static string[] Paragraphs(string page) =>
        page.ReplaceLineEndings("\n").Replace("\n|", "\n\n|", StringComparison.Ordinal).Split("\n\n");

    private static bool HasAll(string text, string[] words) => Array.TrueForAll(words, word => Has(text, word));

    private static IEnumerable<string> FindHeadings(string page, string[] wanted)
    {
        string heading = "";
        foreach (string paragraph in Paragraphs(page))
        {
            if (paragraph.TrimStart().StartsWith('#'))
            {
                heading = paragraph.Trim().Split('\n')[0].TrimStart('#', ' ');
            }

            if (heading.Length > 0 && HasAll(paragraph, wanted))
            {
                yield return heading;

                // Report each heading only once.
                heading = "";
            }
        }
    }

    private static string[] SplitWords(string words) =>
        words.Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    // Match at word boundaries, so that "ef" doesn't match "default".
    private static bool Has(string text, string word)
    {
        int at = -1;
        while ((at = text.IndexOf(word, at + 1, StringComparison.OrdinalIgnoreCase)) >= 0)
        {
            int end = at + word.Length;
            bool isBeginning = at == 0 || !char.IsLetterOrDigit(text[at - 1]) || !char.IsLetterOrDigit(word[0]);
            if (isBeginning && (word.Length > ShortMax || end == text.Length || !char.IsLetterOrDigit(text[end])))
            {
                return true;
            }
        }

        return false;
    }

    private static string List(IEnumerable<string> names) =>
        "Topics\n\n"
        + TextTable.Of(
            ["", ""],
            [false, false],
            names.Select(static name => (string[])[$"  {name}", Title(name)]),
            hasHeader: false
        )
        + "\nRun \"graft help <topic>\" to read a topic.\n";

    private static string Title(string name) => Read(name)!.Split('\n')[0].TrimStart('#', ' ');

    private static string? Read(string name)
    {
        using Stream? page = typeof(HelpTopics).Assembly.GetManifestResourceStream(
            $"{Prefix}{Aliases.GetValueOrDefault(name, name)}{Ending}"
        );
        if (page is null)
        {
            return null;
        }

        using var reader = new StreamReader(page);
        string text = reader.ReadToEnd();

        // OfLink needs the folder to recognize a link from one page of the library guide to another.
        return name == Library || IsLibraryPage(name) || LibraryTutorials.Contains(name)
            ? SameFolderLink.Replace(text, $"](../{Library}/${{file}}")
            : text;
    }

    [GeneratedRegex(@"\]\((?<file>[\w-]+\.md)", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 1000)]
    private static partial Regex SameFolderLink { get; }
}
