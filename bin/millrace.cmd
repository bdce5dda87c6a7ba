@echo off
rem Runs a Millrace broker, the quickstart or the command line client on Windows, for development and tests.
rem Works in an unpacked distribution, and in a source checkout after 'mvn package'.
setlocal DisableDelayedExpansion
for %%d in ("%~dp0..") do set "ROOT=%%~fd"
set "OPTIONS=%ROOT%\bin\lib\jvm"

set "CLI_DIR=%ROOT%\lib"
set "BROKER_DIR=%ROOT%\lib"
set "CLI_LIB=%ROOT%\lib"
set "BROKER_LIB=%ROOT%\lib"
set "STATE_DIR=%LOCALAPPDATA%\millrace"
if exist "%ROOT%\lib\millrace-broker.jar" goto find_java
set "CLI_DIR=%ROOT%\cli\target"
set "BROKER_DIR=%ROOT%\broker\target"
set "CLI_LIB=%CLI_DIR%\lib"
set "BROKER_LIB=%BROKER_DIR%\lib"
set "STATE_DIR=%ROOT%"
if not exist "%CLI_DIR%\millrace-cli.jar" goto not_built
if not exist "%BROKER_DIR%\millrace-broker.jar" goto not_built

:find_java
set "JAVA="
for %%j in (java.exe) do set "JAVA=%%~$PATH:j"
if defined JAVA_HOME set "JAVA=%JAVA_HOME:"=%\bin\java.exe"
if not defined JAVA goto no_java
if not exist "%JAVA%" goto no_java

set "BROKER_PATH=%BROKER_DIR%\millrace-broker.jar;%BROKER_LIB%\*"
if "%~1 %~2"=="broker start" goto broker
if "%~1"=="log" goto offline
if "%~1"=="recover" goto offline
if "%~1"=="class-archives" goto not_available
if "%~1"=="simulate" goto not_available

rem The quickstart starts its brokers through this script, and other commands use its cluster by default.
set "MILLRACE_QUICKSTART_HOME=%ROOT%"
set "MILLRACE_QUICKSTART_LAUNCHER=%~0"
set "MILLRACE_QUICKSTART_STATE_DIR=%STATE_DIR%"
"%JAVA%" "@%OPTIONS%\common.options" "@%OPTIONS%\cli.options" %MILLRACE_JAVA_OPTS% -cp "%CLI_DIR%\millrace-cli.jar;%CLI_LIB%\*" io.millrace.cli.MillraceCli %*
exit /b %ERRORLEVEL%

:offline
"%JAVA%" "@%OPTIONS%\common.options" %MILLRACE_JAVA_OPTS% -cp "%BROKER_PATH%" io.millrace.broker.offline.OfflineTools %*
exit /b %ERRORLEVEL%

:broker
set FLAGS="@%OPTIONS%\common.options" "@%OPTIONS%\broker.options"
if "%MILLRACE_QUICKSTART_HEAP%"=="fixed" set FLAGS=%FLAGS% "@%OPTIONS%\fixed-heap.options"
if not "%MILLRACE_QUICKSTART_HEAP%"=="fixed" set FLAGS=%FLAGS% -Xms64m
if defined MILLRACE_CLASSPATH set "BROKER_PATH=%BROKER_PATH%;%MILLRACE_CLASSPATH%"
rem Removes the words 'broker start'. SHIFT would also split -Dkey=value at the equals sign.
set ARGUMENTS=%*
set ARGUMENTS=%ARGUMENTS:*start=%
"%JAVA%" %FLAGS% %MILLRACE_JAVA_OPTS% %MILLRACE_BROKER_JAVA_OPTS% -cp "%BROKER_PATH%" io.millrace.broker.Main %ARGUMENTS%
exit /b %ERRORLEVEL%

:not_available
echo millrace: %~1 is not available on Windows 1>&2
exit /b 2

:not_built
echo millrace: the sources are not built: run 'mvn package -DskipTests' in "%ROOT%" 1>&2
exit /b 1

:no_java
echo millrace: java.exe was not found: install Java 25 or later, and set JAVA_HOME to its directory 1>&2
exit /b 1
