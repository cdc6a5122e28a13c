using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;

namespace Graft.Cli.Tests;

/// <summary>Renders an options class as a list of names, default values and XML documentation.</summary>
internal static partial class OptionsTable
{
    // Omits the properties of the type `without` and the names in `known`.
    internal static IEnumerable<string> Of(object options, Type? without = null, params string[] known)
    {
        foreach (
            PropertyInfo option in options.GetType().GetProperties().OrderBy(static option => option.MetadataToken)
        )
        {
            if (without?.GetProperty(option.Name) is null && !known.Contains(option.Name))
            {
                string standard = option.GetValue(options) is { } value ? $" ({Say(option, value)})" : "";
                yield return $"- `{option.Name}`{standard}: {Describe(option)}";
            }
        }
    }

    internal static string TextOf(XElement member) =>
        Blank()
            .Replace(
                string.Join(" ", member.Elements("summary").Concat(member.Elements("remarks")).Select(Flatten)),
                " "
            )
            .Trim();

    // "Gets or sets" is a convention of API docs, and says nothing on a page of options.
    private static string Describe(PropertyInfo option)
    {
        string text = TextOf(MemberOf(option));
        int start =
            text.StartsWith("Gets or sets ", StringComparison.Ordinal) ? "Gets or sets ".Length
            : text.StartsWith("Gets ", StringComparison.Ordinal) ? "Gets ".Length
            : 0;
        return text.Length == 0 ? text : char.ToUpperInvariant(text[start]) + text[(start + 1)..];
    }

    private static string Flatten(XElement element) =>
        string.Concat(
            element
                .Nodes()
                .Select(static node =>
                    node switch
                    {
                        XElement { Name.LocalName: "c" } code => $"`{code.Value}`",
                        XElement named when named.Attribute("cref") is { } reference => $"`{ShortOf(reference.Value)}`",
                        XElement named when named.Attribute("langword") is { } word => $"`{word.Value}`",
                        XElement other => Flatten(other) + " ",
                        XText text => text.Value,
                        _ => "",
                    }
                )
        );

    // The reference is a documentation id such as P:Graft.NodeOptions.Join, or a method with its parameters.
    private static string ShortOf(string reference) => reference.Split('(')[0].Split('.')[^1].Split('`')[0];

    private static XElement MemberOf(PropertyInfo option)
    {
        string name = $"P:{option.DeclaringType!.FullName}.{option.Name}";
        XElement member = Find(option.DeclaringType.Assembly, name);
        return member.Element("inheritdoc")?.Attribute("cref") is { } other
            ? Find(option.DeclaringType.Assembly, other.Value)
            : member;
    }

    // Inherited documentation may come from another assembly. All XML files are in the same directory.
    private static XElement Find(Assembly assembly, string name) =>
        Directory
            .EnumerateFiles(Path.GetDirectoryName(assembly.Location)!, "Graft*.xml")
            .SelectMany(static file => XDocument.Load(file).Descendants("member"))
            .First(member => member.Attribute("name")!.Value == name);

    private static string Say(PropertyInfo option, object value) =>
        value switch
        {
            TimeSpan time when time == TimeSpan.MaxValue => "no limit of its own",
            TimeSpan time => Say(time),
            bool flag => flag ? "`true`" : "`false`",
            long
            or int
                when option.Name.EndsWith("Bytes", StringComparison.Ordinal)
                    || option.Name.EndsWith("BytesMax", StringComparison.Ordinal) => SayBytes(
                Convert.ToInt64(value, CultureInfo.InvariantCulture)
            ),
            IEnumerable and not string => "none",
            _ => FormattableString.Invariant($"`{value}`"),
        };

    private static string Say(TimeSpan time) =>
        time switch
        {
            { TotalSeconds: < 1 } => FormattableString.Invariant($"{time.TotalMilliseconds} ms"),
            { TotalMinutes: < 1 } => FormattableString.Invariant($"{time.TotalSeconds} s"),
            { TotalHours: < 1 } => FormattableString.Invariant($"{time.TotalMinutes} min"),
            _ => FormattableString.Invariant($"{time.TotalHours} h"),
        };

    private static string SayBytes(long bytes) =>
        bytes switch
        {
            >= 1 << 30 when bytes % (1 << 30) == 0 => FormattableString.Invariant($"{bytes >> 30} GiB"),
            >= 1 << 20 when bytes % (1 << 20) == 0 => FormattableString.Invariant($"{bytes >> 20} MiB"),
            _ => FormattableString.Invariant($"{bytes >> 10} KiB"),
        };

    [GeneratedRegex(@"\s+", RegexOptions.None, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Blank();
}
