using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Graft.Testing;
using YamlDotNet.RepresentationModel;

namespace Graft.EndToEnd.Tests;

/// <summary>
/// Renders deploy/chart as Helm would for a release named graft. Supports only the syntax that the chart uses, and
/// fails on anything else.
/// </summary>
internal static partial class Chart
{
    private static readonly string Folder = Path.Join(SourceTree.Root, "deploy", "chart");

    /// <summary>Renders the templates that have a counterpart in the plain manifests.</summary>
    internal static string RenderAll(params (string Name, string Value)[] values) =>
        string.Join(
            "---\n",
            ((string[])["services.yaml", "budget.yaml", "nodes.yaml"]).Select(file =>
                Render(file, isInstall: true, values)
            )
        );

    /// <param name="template">The template's file name.</param>
    /// <param name="isInstall">True for an install, false for an upgrade.</param>
    /// <param name="values">Overrides of the chart's values.</param>
    internal static string Render(string template, bool isInstall, params (string Name, string Value)[] values)
    {
        var stream = new YamlStream();
        stream.Load(new StringReader(File.ReadAllText(Path.Join(Folder, "values.yaml"))));
        Dictionary<string, string> known = ((YamlMappingNode)stream.Documents[0].RootNode).Children.ToDictionary(
            static each => $".Values.{each.Key}",
            static each => $"{each.Value}"
        );
        known[".Release.Name"] = "graft";
        known[".Release.Namespace"] = "default";
        known[".Release.IsInstall"] = isInstall ? "true" : "";
        foreach ((string name, string value) in values)
        {
            Assert.True(known.ContainsKey($".Values.{name}"), $"The chart has no value {name}.");
            known[$".Values.{name}"] = value;
        }

        string names = File.ReadAllText(Path.Join(Folder, "templates", "_names.tpl"));
        known["include \"graft.cluster\" ."] = Render(Definition().Match(names).Groups["body"].Value, known);
        return Render(File.ReadAllText(Path.Join(Folder, "templates", template)), known);
    }

    // A hyphen next to the braces trims the whitespace on that side.
    private static string Render(string text, Dictionary<string, string> known)
    {
        var rendered = new StringBuilder();
        var conditions = new Stack<bool>();
        int at = 0;
        foreach (Match action in Action().Matches(text))
        {
            Add(text[at..action.Index]);
            at = action.Index + action.Length;
            string said = action.Groups["said"].Value;
            if (said.StartsWith("if ", StringComparison.Ordinal))
            {
                conditions.Push(Holds(said[3..], known));
            }
            else if (said == "end")
            {
                conditions.Pop();
            }
            else
            {
                Add(
                    known.TryGetValue(said, out string? value)
                        ? value
                        : throw new InvalidDataException(
                            $"The tests don't know what the chart means by {{{{ {said} }}}}."
                        )
                );
            }
        }

        Add(text[at..]);
        Assert.Empty(conditions);
        return rendered.ToString();

        void Add(string part) => rendered.Append(conditions.All(static holds => holds) ? part : "");
    }

    private static bool Holds(string condition, Dictionary<string, string> known) =>
        Greater().Match(condition) is { Success: true } greater
            ? int.Parse(known[greater.Groups["name"].Value], CultureInfo.InvariantCulture)
                > int.Parse(greater.Groups["than"].Value, CultureInfo.InvariantCulture)
            : known[condition].Length > 0;

    [GeneratedRegex(
        @"(\s*\{\{-|\{\{) (?<said>.*?) (-\}\}\s*|\}\})",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex Action();

    [GeneratedRegex(
        @"\{\{- define ""graft\.cluster"" -\}\}\s*(?<body>.*?)\s*\{\{- end -\}\}\s*$",
        RegexOptions.ExplicitCapture | RegexOptions.Singleline,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex Definition();

    [GeneratedRegex(
        @"^gt \(int (?<name>[.\w]+)\) (?<than>\d+)$",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex Greater();
}
