using System.Text.RegularExpressions;

namespace Graft.Architecture.Tests;

/// <summary>
/// Released infrastructure types stay public, but are hidden from IntelliSense. Checks that users don't need them.
/// </summary>
public sealed partial class HiddenTypeTests
{
    // Full names.
    private static readonly HashSet<string> Hidden =
    [
        .. from file in Repository.Sources("src", ".cs")
        let text = File.ReadAllText(file)
        from Match type in HiddenDeclaration.Matches(text)
        select $"{Namespace.Match(text).Groups["name"].Value}.{type.Groups["name"].Value}",
    ];

    [GeneratedRegex(
        @"^\[EditorBrowsable\(EditorBrowsableState\.Never\)\]\s+public [a-z ]+ (?<name>[A-Z]\w*)",
        RegexOptions.Multiline,
        10_000
    )]
    private static partial Regex HiddenDeclaration { get; }

    [GeneratedRegex(@"^namespace (?<name>[\w.]+);", RegexOptions.Multiline, 10_000)]
    private static partial Regex Namespace { get; }

    [GeneratedRegex(@"\bGraft(?:\.\w+)+", RegexOptions.None, 10_000)]
    private static partial Regex QualifiedName { get; }

    // Requires two capitals, because a name such as World is also an ordinary word.
    [GeneratedRegex(@"\b[A-Z][a-z0-9]*[A-Z]\w*", RegexOptions.None, 10_000)]
    private static partial Regex CompoundName { get; }

    [Fact]
    public void User_docs_and_examples_mention_no_hidden_type()
    {
        HashSet<string> names = [.. Hidden.Select(static type => type[(type.LastIndexOf('.') + 1)..])];
        string[] files =
        [
            Path.Combine(Repository.Root, "README.md"),
            .. Repository.Sources("docs", ".md"),
            .. Repository.Sources("examples", ".cs"),
            .. Repository.Sources("templates", ".cs"),
        ];

        Assert.Contains("InlineWork", names);
        Repository.AssertNone(
            from file in files
            where !Repository.Relative(file).StartsWith("docs/internals/", StringComparison.Ordinal)
            from Match word in CompoundName.Matches(File.ReadAllText(file))
            where names.Contains(word.Value)
            select $"{Repository.Relative(file)} mentions the hidden type {word.Value}"
        );
    }

    [Fact]
    public void No_member_of_a_visible_type_exposes_a_hidden_type()
    {
        // In a line of a PublicAPI file, the first qualified name is the member, and the others are its signature.
        Repository.AssertNone(
            from file in Repository.Sources("src", "PublicAPI.*.txt")
            from line in File.ReadLines(file)
            let names = QualifiedName.Matches(line).Select(static name => name.Value).ToArray()
            where names.Length > 1 && !IsHidden(names[0]) && names.Any(IsHidden)
            select line
        );
    }

    // Members and nested types of a hidden type are hidden too.
    private static bool IsHidden(string name) =>
        Hidden.Contains(name) || (name.LastIndexOf('.') is > 0 and int dot && IsHidden(name[..dot]));
}
