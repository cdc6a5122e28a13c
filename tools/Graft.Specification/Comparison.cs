namespace Graft.Specification;

/// <summary>
/// Compares the latest results of both providers. A test that passes with Microsoft's provider must pass with Graft's
/// or be waived.
/// </summary>
internal static class Comparison
{
    /// <summary>Prints the differences.</summary>
    /// <returns>Whether both providers ran all tests, every failure is waived, and every waiver is used.</returns>
    internal static async Task<bool> TellAsync()
    {
        IReadOnlySet<string> all = await Runner.FindAsync();
        Dictionary<string, List<Result>> ours = Read(all, ofMicrosofts: false);
        Dictionary<string, List<Result>> microsofts = Read(all, ofMicrosofts: true);

        var waivers = new Waivers();
        List<(Result Result, string Reason)> failed =
        [
            .. Failures(ours.Values).Select(result => (result, waivers.Find(result))),
        ];
        Dictionary<string, int> passedThere = microsofts.ToDictionary(
            static each => each.Key,
            static each => Passed([each.Value]),
            StringComparer.Ordinal
        );
        foreach (
            IGrouping<string, (Result Result, string Reason)> reason in failed
                .Where(each => IsOnlyOurs(each.Result.Test))
                .GroupBy(static each => each.Reason ?? "not waived", StringComparer.Ordinal)
                .OrderBy(static group => group.Key, StringComparer.Ordinal)
        )
        {
            Console.WriteLine($"Fewer cases pass with Graft: {reason.Key}");
            foreach (string test in reason.Select(static each => each.Result.Test).Distinct(StringComparer.Ordinal))
            {
                Console.WriteLine($"  {test}: {Passed([ours[test]])}, with Microsoft's {passedThere[test]}");
            }
        }

        string[] unused = [.. waivers.Unused];
        foreach (string line in unused)
        {
            Console.WriteLine($"No test needs this line of waivers.txt any more: {line}");
        }

        string[] unrun = [.. all.Where(test => !ours.ContainsKey(test) || !microsofts.ContainsKey(test))];
        if (unrun.Length > 0)
        {
            Console.WriteLine($"{unrun.Length} tests haven't run with both providers, such as {unrun[0]}.");
        }

        int unwaived = failed.Count(static each => each.Reason is null);
        Tell("Graft", ours, $"{failed.Count - unwaived} waived, {unwaived} failed");
        Tell("Microsoft", microsofts, $"{Failures(microsofts.Values).Count()} failed");
        return unrun.Length == 0 && unwaived == 0 && unused.Length == 0;

        // Some test arguments have different names in each run, so compare the number of cases.
        bool IsOnlyOurs(string test) => passedThere.GetValueOrDefault(test) > Passed([ours[test]]);
    }

    private static Dictionary<string, List<Result>> Read(IReadOnlySet<string> all, bool ofMicrosofts) =>
        ResultFile
            .Read(ofMicrosofts)
            .Where(each => all.Contains(each.Key))
            .ToDictionary(static each => each.Key, static each => each.Value, StringComparer.Ordinal);

    private static IEnumerable<Result> Failures(IEnumerable<List<Result>> results) =>
        results.SelectMany(static each => each).Where(static result => result.Outcome == Outcome.Failed);

    private static int Passed(IEnumerable<List<Result>> results) =>
        results.Sum(static each => each.Count(static result => result.Outcome == Outcome.Passed));

    private static void Tell(string provider, Dictionary<string, List<Result>> results, string failures)
    {
        int classes = results.Keys.Select(static test => test.Split('.')[0]).Distinct(StringComparer.Ordinal).Count();
        int skipped = results.Values.Sum(static each => each.Count(static one => one.Outcome == Outcome.Skipped));
        Console.WriteLine(
            $"{provider}: {Passed(results.Values)} passed, {failures}, {skipped} left out, in {classes} classes"
        );
    }
}
