using Graft.Cli;

// Scripts request the version to check that graft is installed. Print the version without building the command tree and
// the parser.
if (args is ["-v" or "--version"])
{
    await Console.Out.WriteAsync(GraftVersionAction.Text);
    return 0;
}

// The supervisor is a separate process that sits between an application and the application's databases. Start the
// supervisor directly, so that no time or memory is spent on the rest of graft.
if (args is [SuperviseVerb.Name, ..])
{
    return SuperviseVerb.Run(args[1..]);
}

if (args is [ExtensionProbe.Name, var extension, var library])
{
    await Console.Out.WriteAsync(ExtensionProbe.Run(extension, library));
    return 0;
}

ProcessMemory.Claim();
return await GraftProgram.RunAsync(args, Terminal.OfMachine());
