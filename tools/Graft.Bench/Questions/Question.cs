namespace Graft.Bench.Answers;

/// <summary>One benchmark of <c>./bench report</c>.</summary>
/// <param name="Name">The benchmark's name on the command line.</param>
/// <param name="Text">The title of the benchmark and its result.</param>
/// <param name="AnswerAsync">Measures the result.</param>
internal sealed record Question(
    string Name,
    string Text,
    Func<ReportArguments, CancellationToken, Task<Answer>> AnswerAsync
);
