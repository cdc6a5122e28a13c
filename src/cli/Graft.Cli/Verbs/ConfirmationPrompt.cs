namespace Graft.Cli;

/// <summary>
/// Asks an interactive user to confirm a risky or irreversible action. Scripts must confirm in advance with a flag.
/// </summary>
internal static class ConfirmationPrompt
{
    /// <summary>Asks a yes/no question.</summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="question">The question, without the list of choices.</param>
    /// <param name="refusal">The failure to report if the user declines or can't be prompted.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    /// <exception cref="FailureException">The action was not confirmed.</exception>
    internal static Task ConfirmAsync(
        Invocation run,
        string question,
        Failure refusal,
        CancellationToken cancellation
    ) => ConfirmAsync(run, $"{question} [y/N] ", static reply => reply is "y" or "Y" or "yes", refusal, cancellation);

    /// <summary>Asks the user to confirm by typing a specific word, which is hard to do by accident.</summary>
    internal static Task ConfirmWithWordAsync(
        Invocation run,
        string question,
        string word,
        Failure refusal,
        CancellationToken cancellation
    ) => ConfirmAsync(run, $"{question}: ", reply => reply?.Trim() == word, refusal, cancellation);

    private static async Task ConfirmAsync(
        Invocation run,
        string question,
        Predicate<string?> isConfirmed,
        Failure refusal,
        CancellationToken cancellation
    )
    {
        if (run.Terminal.IsInputTerminal && !run.IsJson)
        {
            await run.Terminal.PrintErrorAsync(question);
            if (isConfirmed(await run.Terminal.In.ReadLineAsync(cancellation)))
            {
                return;
            }
        }

        throw new FailureException(refusal);
    }
}
