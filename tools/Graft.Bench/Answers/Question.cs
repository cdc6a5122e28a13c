namespace Graft.Bench.Answers;

/// <summary>A performance question that the report answers.</summary>
/// <param name="Name">Its name on the command line.</param>
/// <param name="Text">The question.</param>
/// <param name="AnswerAsync">Measures the result and the hardware limit, within two minutes.</param>
internal sealed record Question(
    string Name,
    string Text,
    Func<ReportArguments, CancellationToken, Task<Answer>> AnswerAsync
);
